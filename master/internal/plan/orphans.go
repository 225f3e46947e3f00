package plan

import (
	"cmp"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/remains"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

const (
	// retryPulses is the number of heartbeat intervals after which a comparison without a verdict is repeated.
	retryPulses = 3
	// starvedAfter is how long a copy on a full disk may make no progress. A primary does not compact while it brings a copy up to date.
	starvedAfter = 3 * time.Second
	// starvedPause is how long such a copy is then left alone, unless its disk has space again.
	starvedPause = time.Minute
)

// A Finding is what the primary has found in an orphan replica. It comes from the copies' own files, so each leader finds the same.
type Finding struct {
	Of      Compared
	At      time.Time
	Verdict wire.OrphanVerdict
	// Followed says that a copy which was never a member has its blobs from a primary. Otherwise they may be another store's blobs.
	Followed bool
	// Reclaimed says that an operator has had the volume take over the orphan's records.
	Reclaimed bool
	// Unmerged says that SeaweedFS has written the copy. Its copies never have the same bytes, so the primary merges them.
	Unmerged bool
	// GivenUp says that an operator lets the masters delete an unrelated copy.
	GivenUp bool
}

func (n Finding) isUnrelated() bool { return n.Verdict == wire.OrphanUnrelated && !n.Unmerged }

// IsLeftover reports whether a copy waits for an operator to give it up.
func (n Finding) IsLeftover() bool { return n.isUnrelated() && !n.GivenUp }

// whyKept returns an error if a copy has data that the volume lacks. Such a copy is never overwritten.
func (n Finding) whyKept() error {
	switch {
	case n.Verdict == wire.OrphanAhead:
		return ErrAhead
	case n.isUnrelated():
		return errUnrelated
	}
	return nil
}

// Compared is what a verdict depends on.
type Compared struct {
	extent topology.Extent // of the orphan
	epoch  uint64          // of the volume
	Short  bool            // see wire.CompareOrphan
}

// StateOf returns what a verdict on an orphan replica depends on now.
func (f *Facts) StateOf(o *topology.Stray) Compared {
	return Compared{topology.ExtentOf(&o.Info), f.Volume.Epoch, f.isOlder()}
}

// OrphanOn returns the orphan replica on a server, or nil.
func (f *Facts) OrphanOn(name state.ServerID) *topology.Stray {
	for i := range f.Orphans {
		if serverOf(&f.Orphans[i]) == name {
			return &f.Orphans[i]
		}
	}
	return nil
}

func serverOf(o *topology.Stray) state.ServerID { return state.ServerID(o.At.Name) }

func (f *Facts) noteOn(o *topology.Stray) Note { return f.Memory.Notes[serverOf(o)] }

// Owns reports whether an orphan replica has the layout of the volume, and is not on a member.
func (f *Facts) Owns(o *topology.Stray) bool {
	return len(Fitting(f.Volume, []topology.Stray{*o})) == 1 && !f.isMember(serverOf(o))
}

// IsReclaimed reports whether the volume has taken over all records of an orphan replica.
func (f *Facts) IsReclaimed(o *topology.Stray) bool {
	return f.noteOn(o).Reclaimed && f.noteOn(o).Of.extent == topology.ExtentOf(&o.Info)
}

// mayReturn reports whether an orphan replica may be brought up to date. These may not:
//   - a copy whose server has been silent since it was excluded: that server may be dead, and the volume would wait for it
//   - a copy with a later epoch than the record: it knows more than the masters, which have lost their records
//   - a copy with acknowledged records that the volume lacks, or with another log: the primary would truncate them
func (f *Facts) mayReturn(o *topology.Stray) bool {
	return f.Owns(o) && !o.Silent && !Newer(&o.Info, f.Volume) && f.noteOn(o).whyKept() == nil && !f.starves(o)
}

// mayFill is mayReturn for a volume that could as well get a new copy elsewhere.
func (f *Facts) mayFill(o *topology.Stray) bool {
	return f.mayReturn(o) && (!NeverMember(&o.Info) || f.noteOn(o).Followed || f.Memory.Transfer.To == serverOf(o))
}

// isOnFullDisk reports whether an orphan replica is a former member on a full disk.
//
// Such a copy can't catch up. If its volume waited for it, no vacuum would ever free that disk. So the members are compacted without it.
// The copy would then have to be fetched as a whole anyway. It is deleted, which needs no space, and created again without the repair delay.
func (f *Facts) isOnFullDisk(o *topology.Stray) bool {
	disks := f.Server(serverOf(o)).Disks
	return o.Info.WholeIn > 0 && !Newer(&o.Info, f.Volume) && o.Info.Disk >= 0 && o.Info.Disk < len(disks) && disks[o.Info.Disk].ShortBytes > 0
}

// starves reports whether a copy on a full disk is left alone.
func (f *Facts) starves(o *topology.Stray) bool {
	return f.isOnFullDisk(o) && f.Now.Sub(f.noteOn(o).starved) < starvedPause
}

func (f *Facts) anyOrphan(is func(*topology.Stray) bool) bool {
	return slices.ContainsFunc(f.Orphans, func(o topology.Stray) bool { return is(&o) })
}

// settleOrphans deletes the orphan replicas that hold nothing else, and has the primary compare the others with the volume.
func (d *decision) settleOrphans() {
	for i := range d.Orphans {
		o := &d.Orphans[i]
		switch name, n, t := serverOf(o), d.noteOn(o), &d.Memory.Transfer; {
		case name == t.To || name == t.From || !d.Owns(o) || !d.current(&d.Members[0]):
		case d.mayDelete(d.copyOn(name)) == nil:
			d.add(Step{Action: DeleteCopy, Server: name, starved: !n.starved.IsZero()})
		case o.Silent:
		case n.Of != d.StateOf(o) || n.Verdict == "" && d.Now.Sub(n.At) >= retryPulses*d.Pulse:
			d.add(Step{Action: Compare, Server: name})
		}
	}
}

// RecordLayout reads the layout of a copy. It returns false if the layout is not valid in a record.
func RecordLayout(info *wire.VolumeInfo) (state.Layout, bool) {
	key, err := topology.KeyOf(info)
	ok := err == nil && info.Version >= 1 && info.Version <= 3 &&
		key.Placement == blob.PlacementFromByte(key.Placement.Byte())
	return state.Layout{Collection: key.Collection, Placement: key.Placement, TTL: key.TTL, DiskVersion: uint8(info.Version)}, ok
}

// Fitting returns the copies that match a volume's layout.
func Fitting(v *state.Volume, orphans []topology.Stray) (copies []topology.Stray) {
	for _, s := range orphans {
		// Only a former member can have an earlier placement. Any other copy with blobs comes from another store.
		if of, ok := RecordLayout(&s.Info); ok && v.Matches(of) && (of.Placement == v.Placement || !NeverMember(&s.Info)) {
			copies = append(copies, s)
		}
	}
	return copies
}

// Newer reports whether a copy has a later epoch than the volume's record. It also compares the epoch in which the copy was whole, because a
// copy is sent the new epoch after its volume has started over.
func Newer(info *wire.VolumeInfo, v *state.Volume) bool {
	return remains.Later(info.CopyEpoch, v.Epoch) || remains.Later(info.WholeIn, v.Epoch)
}

// NeverMember reports whether a copy has had blobs, but was never a whole member of a group.
func NeverMember(info *wire.VolumeInfo) bool { return info.WholeIn == 0 && info.MaxKey > 0 }

// betterCopy orders copies: first by the epoch in which they were whole, then by their epoch, then by the length of their
// logs. A rotation among servers breaks the last tie, so that all masters choose the same and spread their choices.
func betterCopy(a, b *wire.VolumeInfo) int {
	return -cmp.Or(cmp.Compare(a.WholeIn, b.WholeIn), cmp.Compare(a.CopyEpoch, b.CopyEpoch),
		topology.ExtentOf(a).Compare(topology.ExtentOf(b)))
}

// Best returns the best of some copies, which must be sorted by server.
func Best(copies []topology.Stray) topology.Stray {
	copies = slices.Clone(copies)
	slices.SortStableFunc(copies, func(a, b topology.Stray) int { return betterCopy(&a.Info, &b.Info) })
	equals := 1
	for equals < len(copies) && betterCopy(&copies[0].Info, &copies[equals].Info) == 0 {
		equals++
	}
	return copies[int(copies[0].Info.ID)%equals]
}
