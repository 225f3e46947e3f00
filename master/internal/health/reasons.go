package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// remedies says what an operator can do about a read-only copy.
var remedies = map[wire.ReadOnlyCauses]string{
	wire.ReadOnlyMarked:     "volume.mark -writable removes the mark",
	wire.ReadOnlyNoSpace:    "free some space on it, or volume.move",
	wire.ReadOnlyFiles:      "check the owner and the mode of its files, and restart the server. For a volume from SeaweedFS, run weed takeover",
	wire.ReadOnlyDisk:       "disk.list shows why, and disk.drain moves its volumes to other disks",
	wire.ReadOnlyOldVersion: "it can be read and deleted from; new blobs go to other volumes",
}

// ReasonOf says in one line why a volume is degraded, and what helps. It returns "" for a healthy volume. The text does not name the volume,
// so that all volumes of a failed server share one reason. The runner's Doing says what the masters do by themselves.
func (h *Controller) ReasonOf(v *state.Volume) string { return h.diagnose(v).Reason }

// diagnose returns the reason with its kind and its servers. Older tools match words of the reason: see wire.Diagnosis.OrWords.
func (h *Controller) diagnose(v *state.Volume) wire.Diagnosis {
	if !node.Served(v) {
		return wire.Diagnosis{}
	}
	copies := h.whyCopies(v)
	// The remedy also ends the lack of a copy. But a log that has lost its end takes no records.
	if ahead := h.term.AddressesOf(h.runner.Ahead(v.ID)); len(ahead) > 0 && !h.term.Tree.Unreadable(v.ID) && !h.term.LostEnd(v) {
		copies = diagnosisf(wire.TroubleLacksWrites, ahead, "it lacks acknowledged writes that only the orphan replica on %s has, so some blobs can't be read: "+
			"keep that server running, and volume.reclaim brings them back", strings.Join(ahead, ", "))
	}
	return h.runner.Diagnose(v.ID).And(copies)
}

func diagnosisf(kind wire.TroubleKind, servers []string, format string, args ...any) wire.Diagnosis {
	return wire.Diagnosis{Kind: kind, Servers: servers, Reason: fmt.Sprintf(format, args...)}
}

// OnlyWarns reports whether a volume with a reason takes blobs all the same.
func (h *Controller) OnlyWarns(v *state.Volume) bool {
	trouble := h.term.Tree.TroubleOf(v.ID)
	warning := trouble == topology.Older && v.Copies() == 1 || trouble == topology.Healthy && len(h.runner.Ahead(v.ID)) > 0
	return warning && !h.term.Tree.Blocked(v.ID)
}

// degraded returns the volumes that may have a reason, in order.
func (h *Controller) degraded() []blob.VolumeID {
	ids := h.runner.Summary().Degraded
	for _, one := range h.term.Tree.Troubled() {
		ids = append(ids, one.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (h *Controller) whyCopies(v *state.Volume) wire.Diagnosis {
	trouble := h.term.Tree.TroubleOf(v.ID)
	if trouble != topology.Healthy && len(h.term.LostEnds(v)) > 0 { // this is the cause of any other symptom
		return h.whyBlocked(v)
	}
	if server := h.withUnknownWrites(v); server != "" {
		return diagnosisf(wire.TroubleUnknownWrites, []string{server}, "some writes are unknown, because the only copy, on %s, is damaged where "+
			"its index is missing: disk.giveup accepts their loss", server)
	}
	switch trouble {
	case topology.Away:
		return h.whyAway(v)
	case topology.Unsynced:
		members := h.term.AddressesOf(v.Members)
		if reason := h.whyWaiting(v); reason != "" {
			return wire.Diagnosis{Kind: wire.TroubleOlder, Servers: members, Reason: reason}
		}
		return diagnosisf(wire.TroubleUnsynced, members,
			"the copy on %s does not know yet whether it has everything: if that lasts, check that the volume servers reach "+
				"each other and the masters", strings.Join(members, ", "))
	case topology.Incomplete:
		return h.whyIncomplete(v)
	case topology.Older:
		at := h.term.AddressOf(v.Primary)
		if v.Copies() > 1 {
			return diagnosisf(wire.TroubleOlder, []string{at},
				"its last copy, on %s, is older than the volume was, so some blobs can't be read: start the server that has its other "+
					"copy. If that copy is lost, volume.adopt -volumeId=ID -server=%s accepts the older copy", at, at)
		}
		return diagnosisf(wire.TroubleOlder, []string{at},
			"the copy on %s is older than one that was there before: files written since are missing, and those deleted since are back. "+
				"Stop that server and bring the newer files back, or volume.adopt -volumeId=ID -server=%s accepts the older copy", at, at)
	case topology.Blocked:
		return h.whyBlocked(v)
	}
	return wire.Diagnosis{}
}

// whyWaiting returns a reason if all copies that are here are older than the volume was, and another member may have a longer copy.
func (h *Controller) whyWaiting(v *state.Volume) string {
	committed, best, longest := h.term.Tree.CommittedLength(v.ID), state.ServerID(""), uint64(0)
	for _, member := range v.Members {
		if p := h.term.Tree.Presence(v.ID, string(member)); p.Heard && p.Holds && p.Extent.Length >= longest {
			best, longest = member, p.Extent.Length
		}
	}
	away, without := h.missing(v)
	if best == "" || longest >= committed || len(away)+len(without) == 0 {
		return ""
	}
	at := h.term.AddressOf(best)
	return fmt.Sprintf("the copy on %s is older than the volume was, so it is not served, and waits for the copy on %s: bring that server and its disk back. "+
		"If that copy is lost, volume.adopt -volumeId=ID -server=%s accepts the older copy", at, strings.Join(slices.Concat(away, without), ", "), at)
}

// missing returns the members of a volume that are down, and the members that are up but lack the volume's files.
func (h *Controller) missing(v *state.Volume) (away, without []string) {
	for _, member := range v.Members {
		switch p := h.term.Presence(v.ID, member); {
		case !p.Here:
			away = append(away, h.term.LastAddressOf(member))
		case p.Heard && !p.Holds:
			without = append(without, h.term.LastAddressOf(member))
		}
	}
	return away, without
}

// hasNoFiles reports whether all members of a volume have reported without its files. Waiting does not help such a volume.
func (h *Controller) hasNoFiles(v *state.Volume) bool {
	_, without := h.missing(v)
	return len(without) > 0 && len(without) == len(v.Members)
}

// brokenDisksOf names the broken disks of the members that lack a volume's files, "" for none.
func (h *Controller) brokenDisksOf(v *state.Volume) string {
	var parts []string
	for _, member := range v.Members {
		if h.term.Tree.Presence(v.ID, string(member)).Holds {
			continue
		}
		for _, d := range topology.BrokenDisks(h.term.Tree.DisksOf(string(member))) {
			parts = append(parts, fmt.Sprintf("the disk of %s on %s %s", d.Dir, h.term.AddressOf(member), d.Predicate()))
		}
	}
	return strings.Join(parts, ", and ")
}

// permissionError returns the first permission error of a running member that does not report a volume, or nil.
func (h *Controller) permissionError(v *state.Volume) error {
	for _, member := range v.Members {
		if p := h.term.Presence(v.ID, member); p.Here && p.Heard && !p.Holds {
			if err := node.PermissionError(h.term.AddressOf(member), h.term.Tree.DisksOf(string(member))); err != nil {
				return err
			}
		}
	}
	return nil
}

func (h *Controller) whyAway(v *state.Volume) wire.Diagnosis {
	away, without := h.missing(v)
	var parts []string
	if len(away) > 0 {
		parts = append(parts, fmt.Sprintf("the volume server %s is down: start it again with its directories, at any address",
			strings.Join(away, ", ")))
	}
	if denied := h.permissionError(v); denied != nil {
		parts = append(parts, denied.Error())
	} else if broken := h.brokenDisksOf(v); len(without) > 0 && broken != "" {
		parts = append(parts, broken+": bring that disk back, or restore the volume from a backup")
	} else if len(without) > 0 {
		parts = append(parts, fmt.Sprintf("%s has no files of it: bring them back and restart it, restore the volume from a backup, or give it up with volume.forget", strings.Join(without, ", ")))
	}
	if orphans := h.adoptable(v); len(orphans) > 0 {
		at := plan.Best(orphans).At.URL
		parts = append(parts, fmt.Sprintf("%s has a copy that may be older: volume.adopt -volumeId=ID -server=%s accepts the older copy", at, at))
	}
	return wire.Diagnosis{Kind: wire.TroubleAway, Servers: slices.Concat(away, without), Reason: strings.Join(parts, "; ")}
}

func (h *Controller) whyIncomplete(v *state.Volume) wire.Diagnosis {
	away, without := h.missing(v)
	switch gone := slices.Concat(away, without); {
	case len(away) == 0 && len(without) > 0 && h.brokenDisksOf(v) != "":
		return diagnosisf(wire.TroubleCopyMissing, gone,
			"%s, so the volume accepts no new blobs: volume.replicate creates the missing copies now", h.brokenDisksOf(v))
	case len(gone) > 0:
		return diagnosisf(wire.TroubleCopyMissing, gone,
			"the copy on %s is missing, so it accepts no new blobs: start that server again, or volume.replicate", strings.Join(gone, ", "))
	case len(v.Members) < v.Copies():
		return diagnosisf(wire.TroubleCopyMissing, nil,
			"it has %d of %d copies, so it accepts no new blobs: volume.replicate creates the missing copies now", len(v.Members), v.Copies())
	}
	return diagnosisf(wire.TroubleCatchingUp, nil, "a copy is catching up: the volume accepts new blobs afterwards")
}

func (h *Controller) whyBlocked(v *state.Volume) (all wire.Diagnosis) {
	freeing := h.runner.Freeing.Vacuums().Freeing
	withLostEnd := h.helpWithLostEnd(v) // not under the lock that BlockedCopies holds
	h.term.Tree.BlockedCopies(v.ID, func(at *topology.Location, causes wire.ReadOnlyCauses, reason string) {
		for cause := wire.ReadOnlyCauses(1); cause != 0; cause <<= 1 {
			if !causes.Has(cause) || cause == wire.ReadOnlyNoSpace && freeing[at.Name] {
				continue
			}
			d := diagnosisf(wire.TroubleReadOnly, []string{at.URL}, "the copy on %s is read-only, %s", at.URL, cmp.Or(cause.String(), reason))
			help := remedies[cause]
			switch {
			case cause == wire.ReadOnlyLostEnd:
				d.Kind, help = wire.TroubleLostEnd, withLostEnd
			case cause == wire.ReadOnlyDamaged && v.Copies() > 1:
				help = "volume.check -scrub repairs it from another copy"
			case cause == wire.ReadOnlyDamaged:
				help = "volume.export saves its intact blobs"
			}
			if d.Causes = cause; help != "" {
				d.Reason += ": " + help
			}
			all = all.And(d)
		}
	})
	return all
}

// withUnknownWrites returns the address of a volume's only member, if some of its writes are unknown. Other members would replace such a copy.
func (h *Controller) withUnknownWrites(v *state.Volume) (server string) {
	h.term.Tree.BlockedCopies(v.ID, func(at *topology.Location, causes wire.ReadOnlyCauses, _ string) {
		if causes.Has(wire.ReadOnlyUnknownWrites) && len(v.Members) == 1 {
			server = at.URL
		}
	})
	return server
}

// helpWithLostEnd says what to do when a member of a volume has lost the end of its log.
func (h *Controller) helpWithLostEnd(v *state.Volume) string {
	cut := h.term.LostEnds(v)
	_, without := h.missing(v)
	whole := slices.DeleteFunc(slices.Clone(v.Members), func(m state.ServerID) bool {
		return slices.Contains(cut, m) || slices.Contains(without, h.term.AddressOf(m))
	})
	switch {
	case len(whole) > 0:
		return "it is fetched again as soon as " + strings.Join(h.term.AddressesOf(whole), " or ") + " runs with a complete copy"
	case len(v.Members) > 1:
		return "no copy is complete, so none is served. Stop the server with the longest copy, and save its blobs with weed export"
	}
	const lost = "blobs that were written there return an error. "
	if orphans := h.adoptable(v); len(orphans) > 0 {
		return lost + "Restart the server without these files, and volume.adopt -volumeId=ID -server=" + plan.Best(orphans).At.URL +
			" accepts a copy that may be older"
	}
	return lost + "Bring its files back from a backup, or volume.export saves the others"
}

// adoptable returns the orphan replicas that may be offered in the place of a lost copy.
func (h *Controller) adoptable(v *state.Volume) []topology.Stray {
	return slices.DeleteFunc(plan.Fitting(v, h.term.Tree.Strays(v.ID)), func(o topology.Stray) bool { return isUnfilled(&o.Info) })
}

// isUnfilled reports whether a copy was never whole, and has no blobs.
func isUnfilled(info *wire.VolumeInfo) bool {
	return info.WholeIn == 0 && info.MaxKey == 0 && info.FileCount == 0
}

// removeOrphan is advice for a copy that has not been compared with its volume. Masters know a volume only by its id.
const removeOrphan = "volume.reclaim takes over what only this copy has, and removes the copy"

// WhyStray says why a copy is an orphan replica. v is nil if the volume has no record.
func (h *Controller) WhyStray(v *state.Volume, info *wire.VolumeInfo, name state.ServerID) string {
	layout, ok := plan.RecordLayout(info)
	server, found := h.term.AddressOf(name), h.runner.FindingOn(blob.VolumeID(info.ID), name)
	switch {
	case v == nil && h.term.Machine.View().Removed(blob.VolumeID(info.ID)):
		return "its volume was deleted: volume.reclaim ID deletes this copy, too. If the volume was given up as lost, or the copy comes from " +
			"another cluster, save its blobs with weed export first"
	case v == nil && h.recovery.Waits():
		return "no master knows its volume: " + h.recovery.WhatIsAwaited()
	case v == nil:
		return "no master knows its volume yet: the masters register it within a few heartbeats"
	case !ok || !v.Matches(layout):
		return "another volume has its id: give its files an id that is free, and restart the server"
	case found.Verdict == wire.OrphanAhead:
		return "it has acknowledged writes that its volume lacks, so do not remove it: volume.reclaim brings them back"
	case found.IsLeftover():
		return "it has another log than its volume, and may come from another cluster: weed export saves its blobs, and weed disk giveup deletes it"
	case plan.Newer(info, v):
		return fmt.Sprintf("it is newer than what the masters have on record: volume.adopt -volumeId=ID -server=%s if they have lost their state", server)
	case len(v.Members) < v.Copies() && (isUnfilled(info) || info.WholeIn == 0 && info.CopyEpoch > 0):
		return "it is not a complete copy yet: keep the copy on " + h.term.AddressOf(v.Primary) + ", from which the masters fill it"
	case len(v.Members) < v.Copies():
		return fmt.Sprintf("its volume lacks a copy: volume.adopt -volumeId=ID -server=%s adds this copy", server)
	case v.Copies() > 1 && info.CopyEpoch == 0 && plan.NeverMember(info):
		return fmt.Sprintf("its volume has all its copies elsewhere. If SeaweedFS wrote it, it may have newer blobs: "+
			"volume.move -volumeId=ID -from=%s -to=%s merges it. Else, %s", h.term.AddressOf(v.Members[len(v.Members)-1]), server, removeOrphan)
	}
	return "its volume has all its copies elsewhere: " + removeOrphan
}
