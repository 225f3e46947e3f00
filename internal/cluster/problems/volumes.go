package problems

import (
	"cmp"
	"slices"
	"time"

	"weed/internal/text/amount"
	"weed/internal/wire"
)

func ofVolumes(o *wire.Overview) []Problem {
	all := ofTroubles(o.Troubles)
	// The leader lists a trouble only when it has lasted. Beside a lost disk or server that is too late: the advice would be to replace
	// a disk that may have the last copy.
	isListed := slices.ContainsFunc(all, func(p Problem) bool { return p.Kind.rank() <= VolumesLostEnd.rank() })
	if s := o.Survival; s != nil && !s.Partial && s.Unreadable > 0 && !isListed && slices.ContainsFunc(Servers(o), hasLoss) {
		all = append(all, New(VolumesUnreadable, Fields{"volumes": amount.Of(s.Unreadable, "volume")}))
	}
	if o.Awaits != "" {
		all = append(all, New(ServersAwaited, Fields{"reason": o.Awaits}))
	}
	if o.Settling && len(o.Troubles) == 0 {
		all = append(all, New(Settling, nil))
	}
	if o.Unstriped != "" {
		all = append(all, New(WritesUnstriped, Fields{"reason": o.Unstriped}))
	}
	if len(o.Leftovers) > 0 {
		all = append(all, ofLeftovers(o.Leftovers))
	}
	if o.Orphans > 0 {
		all = append(all, New(Orphans, Fields{"orphans": amount.Of(o.Orphans, "orphan replica")}))
	}
	return all
}

func ofLeftovers(leftovers []wire.Leftover) Problem {
	var bytes uint64
	var ids []uint32
	for _, l := range leftovers {
		bytes, ids = bytes+l.Bytes, append(ids, l.Volume)
	}
	p, ids := New(Leftovers, Fields{"size": amount.Bytes(bytes)}), slices.Compact(ids)
	p.Volumes = ids[:min(len(ids), maxVolumes)]
	return p
}

func hasLoss(s wire.ServerOverview) bool {
	return s.Role == wire.RoleVolume && s.DownSince != 0 || slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return d.IsBroken() })
}

// withoutUnrestored lets an unfinished restore stand for the data that it has yet to send. While all disks and servers work, the advice to
// bring them back would mislead.
func withoutUnrestored(all []Problem, o *wire.Overview) []Problem {
	i := slices.IndexFunc(all, func(p Problem) bool { return p.Kind == RestoreUnfinished })
	if i < 0 || slices.ContainsFunc(Servers(o), hasLoss) {
		return all
	}
	isUnsent := func(p Problem) bool { return p.Kind == VolumesUnreadable || p.Kind == StripesUnreadable }
	if !slices.ContainsFunc(all, isUnsent) && (o.Survival == nil || o.Survival.Unreadable == 0) {
		return all
	}
	all[i].Unsafe = true
	return slices.DeleteFunc(all, func(p Problem) bool { return isUnsent(p) || p.Kind == RepairStuck })
}

// withEmptyDisks names the likely cause of data that is missing although all disks work. A server takes a directory that is empty at its
// start for a new disk, so no problem names that disk.
func withEmptyDisks(all []Problem, o *wire.Overview) []Problem {
	i := slices.IndexFunc(all, func(p Problem) bool { return p.Kind == CopiesMissing || p.Kind == ColumnsMissing })
	if i < 0 || slices.ContainsFunc(Servers(o), hasLoss) || hasDeniedFiles(all) {
		return all
	}
	var names []string
	for _, s := range o.Servers {
		for _, d := range s.Disks {
			// Releases up to 0.3.0 report neither the size nor the volumes of a disk.
			if s.Role == wire.RoleVolume && d.TotalBytes > 0 && d.Volumes+d.Shards == 0 && d.Use == "" && !d.MetadataOnly {
				names = append(names, inOneLine(d.Dir+" on "+hostOf(s.Address)))
			}
		}
	}
	if names != nil {
		all[i].Then = "All disks work, but " + some(names, ", ") + " may be new or wiped. " + all[i].Then
	}
	return all
}

// maxVolumes bounds Problem.Volumes.
const maxVolumes = 10

// ofTroubles has one problem for each kind. The leader has a trouble for each combination of servers, which tells people nothing more.
func ofTroubles(troubles []wire.Trouble) (all []Problem) {
	byKind := map[Kind][]wire.Trouble{}
	for _, t := range troubles {
		t.Diagnosis = t.OrWords()
		kind := kindOfTrouble(t.Diagnosis)
		byKind[kind] = append(byKind[kind], t)
	}
	for kind, same := range byKind {
		sum, reasons := wire.Trouble{Since: same[0].Since}, []string{}
		for _, t := range same {
			sum.Volumes, sum.Since, sum.Outlook = sum.Volumes+t.Volumes, min(sum.Since, t.Since), cmp.Or(sum.Outlook, t.Outlook)
			sum.First, sum.Servers, reasons = append(sum.First, t.First...), append(sum.Servers, t.Servers...), append(reasons, t.Reason)
		}
		servers := slices.Compact(slices.Sorted(slices.Values(sum.Servers)))
		p := New(kind, Fields{"volumes": amount.Of(sum.Volumes, "volume"), "servers": some(servers, ", "), "reason": some(reasons, "; "),
			"outlook": sum.Outlook})
		p.Volumes, p.others = sum.First[:min(len(sum.First), maxVolumes)], servers
		all = append(all, p.since(time.Unix(sum.Since, 0)))
	}
	return all
}

var troubleKinds = map[wire.TroubleKind]Kind{
	wire.TroubleAway:          VolumesUnreadable,
	wire.TroubleTooFewShards:  VolumesUnreadable,
	wire.TroubleStripesLost:   StripesUnreadable,
	wire.TroubleColumnMissing: ColumnsMissing,
	wire.TroubleUnsynced:      VolumesUnsynced,
	wire.TroubleLacksWrites:   VolumesLackWrites,
	wire.TroubleOlder:         VolumesOlder,
	wire.TroubleLostEnd:       VolumesLostEnd,
	wire.TroubleUnknownWrites: WritesUnknown,
	wire.TroubleShardMissing:  CopiesMissing,
	wire.TroubleCopyMissing:   CopiesMissing,
	wire.TroubleCatchingUp:    CopiesBehind,
}

func kindOfTrouble(d wire.Diagnosis) Kind {
	switch {
	case d.Kind != wire.TroubleReadOnly:
		return cmp.Or(troubleKinds[d.Kind], VolumesDegraded) // a later release may have more kinds
	case d.Causes.Has(wire.ReadOnlyDisk): // a write that fails there also marks the copy as damaged
		return CopiesOnBadDisk
	case d.Causes.Has(wire.ReadOnlyAnyDamage):
		return CopiesDamaged
	case d.Causes.Has(wire.ReadOnlyNoSpace):
		return CopiesOnBadDisk
	}
	return CopiesReadOnly
}
