package master

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// waysOut says what an operator does about a copy that takes no blobs, by the reason that its server gives.
var waysOut = map[string]string{
	"marked by the operator":            "volume.mark -writable takes the mark away",
	"no space left on the disk":         "free some room on it, or volume.move",
	"its files can't be written":        "check the owner and the mode of its files, and restart the server. For a volume from SeaweedFS, run weed takeover",
	"its version 1 keeps no attributes": "it can be read and deleted from; new blobs go to other volumes",
}

// reasonOf says in one line why a volume is not served as it should, and what helps; "" if it is. It does not name the
// volume, so that those of one server have one reason. What the masters do about it by themselves is said by outlook.
func (t *term) reasonOf(v *state.Volume) string {
	if !served(v) {
		return ""
	}
	trouble := t.tree.TroubleOf(v.ID)
	if trouble != topology.Healthy && len(t.lostEnds(v)) > 0 { // the cause of whatever else is the matter
		return t.whyBlocked(v)
	}
	switch trouble {
	case topology.Away:
		return t.whyAway(v)
	case topology.Unsynced:
		return fmt.Sprintf("the copy on %s does not know yet whether it has everything: if that lasts, check that the volume servers reach "+
			"each other and the masters", strings.Join(t.addressesOf(v.Members), ", "))
	case topology.Incomplete:
		return t.whyIncomplete(v)
	case topology.Older:
		at := t.addressOf(v.Primary)
		return fmt.Sprintf("the copy on %s is older than one that was there before: files written since are missing, and those deleted since "+
			"are back. Stop that server and bring the newer files back, or volume.adopt -volume=ID -server=%s makes do with it", at, at)
	case topology.Blocked:
		return t.whyBlocked(v)
	}
	return ""
}

// missing returns the members of a volume that are away, and those that are here without its files.
func (t *term) missing(v *state.Volume) (away, without []string) {
	for _, member := range v.Members {
		switch p := t.tree.Presence(v.ID, string(member)); {
		case !p.Here:
			away = append(away, t.lastAddressOf(member))
		case p.Heard && !p.Holds:
			without = append(without, t.addressOf(member))
		}
	}
	return away, without
}

// lastAddressOf is addressOf for people: where others have got the address of a server, its name says more.
func (m *Master) lastAddressOf(server state.ServerID) string {
	if at := m.addressOf(server); at != state.Nowhere {
		return at
	}
	return "once " + string(server)
}

func (t *term) whyAway(v *state.Volume) string {
	away, without := t.missing(v)
	var parts []string
	if len(away) > 0 {
		parts = append(parts, fmt.Sprintf("the volume server %s is away: start it again with its directories, at any address",
			strings.Join(away, ", ")))
	}
	if len(without) > 0 {
		parts = append(parts, fmt.Sprintf("%s has no files of it: bring them back and restart it", strings.Join(without, ", ")))
	}
	if strays := fitting(v.Layout, t.tree.Strays(v.ID)); len(strays) > 0 {
		at := best(strays).At.URL
		parts = append(parts, fmt.Sprintf("%s has a copy that may be older: volume.adopt -volume=ID -server=%s makes do with it", at, at))
	}
	return strings.Join(parts, "; ")
}

func (t *term) whyIncomplete(v *state.Volume) string {
	away, without := t.missing(v)
	switch gone := slices.Concat(away, without); {
	case len(gone) > 0:
		return fmt.Sprintf("the copy on %s is missing, so it takes no new blobs: start that server again, or "+
			"volume.replicate", strings.Join(gone, ", "))
	case len(v.Members) < v.Copies():
		return fmt.Sprintf("it has %d of %d copies, so it takes no new blobs: volume.replicate makes the others now", len(v.Members), v.Copies())
	}
	return "a copy catches up with the others: it takes new blobs when it has"
}

func (t *term) whyBlocked(v *state.Volume) string {
	var parts []string
	withLostEnd := t.helpWithLostEnd(v) // not under the lock that Blocks holds
	t.tree.Blocks(v.ID, func(at *topology.Location, reason string) {
		for cause := range strings.SplitSeq(reason, ", ") {
			help := waysOut[cause]
			switch {
			case cause == wire.ReasonLostEnd:
				help = withLostEnd
			case cause == "damaged" && v.Copies() > 1:
				help = "volume.check -scrub mends it from another copy"
			case cause == "damaged":
				help = "volume.export saves what is good in it"
			}
			part := fmt.Sprintf("the copy on %s is read-only, %s", at.URL, cause)
			if help != "" {
				part += ": " + help
			}
			parts = append(parts, part)
		}
	})
	return strings.Join(parts, "; ")
}

// lostEnd reports whether the primary of a volume has lost the end of its log. It refuses to make copies then.
func (t *term) lostEnd(v *state.Volume) bool { return slices.Contains(t.lostEnds(v), v.Primary) }

// lostEnds returns the members that have.
func (t *term) lostEnds(v *state.Volume) (members []state.ServerID) {
	t.tree.Blocks(v.ID, func(at *topology.Location, reason string) {
		if strings.Contains(reason, wire.ReasonLostEnd) {
			members = append(members, state.ServerID(at.Name))
		}
	})
	return members
}

// helpWithLostEnd says what to do when a member of a volume has lost the end of its log.
func (t *term) helpWithLostEnd(v *state.Volume) string {
	cut := t.lostEnds(v)
	_, without := t.missing(v)
	whole := slices.DeleteFunc(slices.Clone(v.Members), func(m state.ServerID) bool {
		return slices.Contains(cut, m) || slices.Contains(without, t.addressOf(m))
	})
	switch {
	case len(whole) > 0:
		return "it is fetched anew as soon as " + strings.Join(t.addressesOf(whole), " or ") + " runs with a whole copy"
	case len(v.Members) > 1:
		return "no copy is whole, so none is served. Stop the server with the longest one, and weed export saves its blobs"
	}
	const lost = "blobs that were written there are answered with an error. "
	if strays := fitting(v.Layout, t.tree.Strays(v.ID)); len(strays) > 0 {
		return lost + "Restart the server without these files, and volume.adopt -volume=ID -server=" + best(strays).At.URL +
			" makes do with a copy that may be older"
	}
	return lost + "Bring its files back from a backup, or volume.export saves the others"
}

// removeStray has a condition, because masters know a volume by its id alone.
const removeStray = "if it is an old copy of that volume, remove its files when the server is stopped. If it comes from another cluster, " +
	"or from before the masters lost their records, it has blobs of its own: weed export saves them"

// whyStray says why a copy is none of its volume's, whose record is nil if there is none.
func (t *term) whyStray(v *state.Volume, info *wire.VolumeInfo, server string) string {
	layout, ok := recordLayout(info)
	if v != nil {
		layout.DiskVersion = v.DiskVersion
	}
	switch {
	case v == nil && t.machine.View().Removed(blob.VolumeID(info.ID)):
		return "its volume was deleted: " + removeStray
	case v == nil && t.awaited.some.Load():
		return "no master knows its volume: " + t.whatIsAwaited()
	case v == nil:
		return "no master knows its volume yet: it is taken in within a few pulses"
	case !ok || layout != v.Layout:
		return "another volume has its id: give its files an id that is free, and restart the server"
	case newer(info, v):
		return fmt.Sprintf("it is newer than what the masters have on record: volume.adopt -volume=ID -server=%s if they have lost their state", server)
	case len(v.Members) < v.Copies():
		return fmt.Sprintf("its volume lacks a copy: volume.adopt -volume=ID -server=%s makes it one", server)
	case v.Copies() > 1 && info.CopyEpoch == 0 && neverMember(info):
		return fmt.Sprintf("its volume has all its copies elsewhere. If SeaweedFS wrote it, it may have newer blobs: "+
			"volume.move -volume=ID -from=%s -to=%s merges it. Else, %s", t.addressOf(v.Members[len(v.Members)-1]), server, removeStray)
	}
	return "its volume has all its copies elsewhere: " + removeStray
}

// complaint is a reason that some volumes share.
type complaint struct {
	Reason  string          `json:"reason"`
	Volumes int             `json:"volumes"`
	First   []blob.VolumeID `json:"first"` // some of them
	pulses  int             // of the volume that has it longest
}

const (
	maxComplaints = 50 // that are told at a time
	maxNamed      = 10 // volumes of one
	// patientPulses is the number of pulses for which a volume may be in trouble before anybody is told: most are over by then.
	patientPulses = 2
)

// complaints are the reasons why volumes have not been served as they should for longer than a moment.
type complaints struct {
	now atomic.Pointer[[]complaint]
	// Owned by noteTroubles.
	since  map[blob.VolumeID]int // pulses
	logged map[string]bool
}

// noteTroubles works out the complaints, and logs those that are new.
func (t *term) noteTroubles() {
	c := &t.complaints
	since := map[blob.VolumeID]int{}
	byReason := map[string]*complaint{}
	for _, one := range t.tree.Troubled() {
		since[one.ID] = c.since[one.ID] + 1
		v, ok := t.machine.Volume(one.ID)
		if !ok || since[one.ID] <= patientPulses || t.warming() {
			continue
		}
		reason := t.reasonOf(v)
		if reason == "" {
			continue // it is over
		}
		about := byReason[reason]
		if about == nil {
			if len(byReason) == maxComplaints {
				continue
			}
			about = &complaint{Reason: reason}
			byReason[reason] = about
		}
		about.pulses = max(about.pulses, since[one.ID])
		if about.Volumes++; len(about.First) < maxNamed {
			about.First = append(about.First, v.ID)
		}
	}
	all := []complaint{}
	logged := map[string]bool{}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		about := byReason[reason]
		all, logged[reason] = append(all, *about), true
		if !c.logged[reason] {
			t.log.Warn("volumes are not served as they should", "volumes", about.Volumes, "first", about.First, "reason", reason)
		}
	}
	c.since, c.logged = since, logged
	c.now.Store(&all)
}
