package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// This file has the grounds for each deletion. The runner asks again just before it deletes.

var (
	// ErrAhead says that a copy may be neither overwritten nor deleted.
	ErrAhead     = fmt.Errorf("%w: the copy there has acknowledged writes that the volume lacks: volume.reclaim brings them back", node.ErrRefused)
	errUnrelated = fmt.Errorf("%w: the copy there has another log than the volume: weed export saves its blobs, and weed disk giveup deletes it", node.ErrRefused)
	errNeeded    = errors.New("the volume may still need it")
	errLags      = errors.New("is not in sync yet")
)

// mayDelete returns nil if a copy or a shard may be deleted now, or may be left out of its group if it is a member.
func (d *decision) mayDelete(p piece) error {
	if p.code == 0 {
		return d.mayDeleteCopy(p.on)
	}
	if p.on.Presence != place.Ready || !d.isSpareShard(p) {
		return errNeeded
	}
	return nil
}

func (d *decision) mayDeleteCopy(on *place.Server) error {
	t, o := &d.Memory.Transfer, d.OrphanOn(on.Name)
	keeps := d.Volume.Copies() // the members that have to be left
	switch {
	case d.isMember(on.Name):
		if keeps -= t.lacks; d.holdsApart(on, d.locations(on.Name)) {
			return errors.New("the other copies are too close together for its replication")
		}
		if m := d.weakerMember(on.Name); m != nil {
			return fmt.Errorf("%s %w: its copy needs shards that are missing", d.Server(m.Name).Address, errLags)
		}
	case on.Name == t.To && t.Withdrawn && d.isUnfinished() && d.Members[0].Reported:
		return nil // all that it has came from the primary
	case o == nil || !d.Owns(o) || t.IsOpen() && on.Name != t.From:
		return errNeeded
	case d.noteOn(o).GivenUp && d.noteOn(o).Of.extent == topology.ExtentOf(&o.Info):
		keeps = 1 // it may block the only server that can take a missing copy
	case d.noteOn(o).whyKept() != nil:
		return d.noteOn(o).whyKept()
	case d.IsReclaimed(o):
		if Newer(&o.Info, d.Volume) { // it can't become a member
			keeps = 1
		}
		return d.areSound(keeps, "")
	case Newer(&o.Info, d.Volume):
		return errNeeded
	case on.Name == t.From:
		keeps -= t.lacks
	case d.isOnFullDisk(o) && !d.noteOn(o).starved.IsZero() && int64(o.Info.LogLength) < d.Members[0].CompactFloor:
		keeps = 1 // Only a copy that the volume has tried to take back is known to be its own. Any other may come from another cluster.
	case d.isLeftOver(o) && d.Volume.Placement == d.Volume.Wanted() && len(d.keepers(d.Volume.Placement)) >= keeps:
	case d.noteOn(o).Verdict == wire.OrphanSuperseded && !o.Silent && o.Info.WholeIn > 0 && o.Info.WholeIn < d.Volume.Epoch && keeps > 1:
	default:
		return errNeeded
	}
	if d.Older {
		return errOlder
	}
	return d.areSound(keeps, on.Name)
}

// weakerMember returns a member, apart from one, that reads from an incomplete code while other members have plain copies. Such a member
// does not replace a plain copy. It returns nil if the shards can't be rebuilt: the group then has to settle, so that all copies become plain.
func (d *decision) weakerMember(but state.ServerID) *Member {
	if d.stuck || d.all(func(m *Member) bool { return m.Code != 0 }) || newCoded(d).count(intact) == len(d.record.Code.Holders) {
		return nil
	}
	return d.first(func(m *Member) bool { return m.Name != but && m.Code != 0 })
}

var errOlder = fmt.Errorf("%w: its last copy is older than the volume was: volume.list shows what to do", node.ErrRefused)

// areSound returns nil if there are so many members beside one server, and each has all that is committed.
func (f *Facts) areSound(members int, but state.ServerID) error {
	if len(f.locations(but)) < members {
		return errors.New("another copy is missing")
	}
	if m := f.first(func(m *Member) bool { return m.Name != but && m.isDamaged() }); m != nil {
		return fmt.Errorf("the copy on %s is damaged: volume.list shows what to do", f.Server(m.Name).Address)
	}
	return f.lagging(but)
}

// lagging returns errLags if a member, apart from one, has not reported in the current epoch that it has all that is committed.
func (f *Facts) lagging(but state.ServerID) error {
	if m := f.first(func(m *Member) bool { return m.Name != but && !f.current(m) }); m != nil {
		return fmt.Errorf("%s %w", f.Server(m.Name).Address, errLags)
	}
	return nil
}

// isLeftOver reports whether an orphan replica was a member during the change of the placement, and was left out before its end.
func (f *Facts) isLeftOver(o *topology.Stray) bool {
	c := f.Volume.Change
	return c.Exists() && o.Info.WholeIn >= c.Since && o.Info.WholeIn < cmp.Or(c.Until, f.Volume.Epoch)
}

func (d *decision) isSpareShard(p piece) bool {
	if d.Volume == nil || d.Volume.State == state.Deleting {
		// Masters that lost their records don't know the volume yet, but its shards may be all that is left of it.
		return p.code == d.record.Code.ID || (d.Volume != nil || d.Removed) && !d.Blind && !d.orphanNeeds(p.code) && !d.mayHaveAbsentReaders(p.code)
	}
	code := &d.record.Code
	if p.code == code.ID && (p.number < 0 || p.number >= len(code.Holders) || code.Holders[p.number] == p.on.Name) {
		return false
	}
	c := newCoded(d)
	switch {
	case code.ID != 0 && c.count(intact) < code.Scheme.Data: // with more losses than it survives, any file may help the operator
		return false
	case p.code != code.ID && (d.orphanNeeds(p.code) || d.mayHaveAbsentReaders(p.code)):
		return false
	case d.record.Revision == 0 && (d.Blind || d.Depleted):
		// These masters have never encoded the volume, so the shard belongs to another volume with its id. That volume's copies may return.
		return false
	case p.code != code.ID:
		// No member can begin to use such a code: a draft was never announced to a member, and all members have left a retired code's generation.
		return d.settled() && d.all(func(m *Member) bool { return m.Code != p.code })
	case !c.all(func(m *Member) bool {
		return m.Reported && (c.knowsHolders(m) || !m.in(code) || !c.Server(m.Name).Codes)
	}):
		return false // a member that reports a plain copy may have begun to use the code since, with earlier holders
	}
	// A duplicate adds protection while other shards are missing, unless it keeps them from the only server that is left.
	needless := c.count(intact) == len(c.conditions) || c.stuck && !p.on.Draining && !slices.Contains(code.Holders, p.on.Name)
	// The duplicate of a shard that is to move may be about to be recorded.
	takesOver := c.leaves(p.number) && c.mayTake(code, p.number, p.on) || c.spreadsBetter(p.number, p.on.Name)
	return needless && c.conditions[p.number] == intact && !takesOver
}

// orphanNeeds reports whether an orphan replica reads from a code, and may have data that the volume lacks. Masters with other records
// may have made that code.
func (f *Facts) orphanNeeds(code uint64) bool {
	return f.anyOrphan(func(o *topology.Stray) bool {
		return o.Info.Code == code && f.noteOn(o).Verdict != wire.OrphanSuperseded
	})
}

// mayHaveAbsentReaders is orphanNeeds for copies that nobody reports. A code has a copy more than it has parity shards. So with fewer
// missing servers, one of its copies would be here. Masters that were set back do not miss a machine that is younger than their records.
// So the first disk of such a machine keeps its shards until the other disks have reported.
func (f *Facts) mayHaveAbsentReaders(code uint64) bool {
	for _, s := range f.Shards {
		if s.Code == code && (f.Missing > s.Parity || f.Growing) {
			return true
		}
	}
	return false
}

// deleteShards deletes duplicates, and the shards of retired codes, of lost drafts and of deleted volumes.
func (d *decision) deleteShards() {
	var witnesses []state.ServerID
	// A member may have obeyed an earlier order since its last report, or an order of masters that have lost their records.
	if d.Volume != nil && d.Volume.State != state.Deleting {
		witnesses = d.Volume.Members
	}
	for _, s := range d.Shards {
		if at := d.Server(s.On); s.Code != 0 && d.mayDelete(piece{code: s.Code, number: s.Number, on: at}) == nil {
			d.add(Step{Action: Send, Server: s.On, Witnesses: witnesses,
				Doing: fmt.Sprintf("deleting an unused shard on %s", at.Address),
				Order: wire.ErasureOrder{Step: wire.StepDelete, ID: s.ID, Code: s.Code, Number: s.Number}})
		}
	}
}

// deleteSpare deletes the record and the columns of a set, as far as no stripe needs them. It lists the leftovers.
func (d *setDecision) deleteSpare() {
	if what := d.whySpare(); what != "" {
		d.add(Step{Action: RemoveSet, Doing: "deleting " + what, Orders: d.emptyColumns(), Witnesses: d.witnesses(), basis: d.Set})
	}
	for i := range d.Reports {
		switch r := &d.Reports[i]; {
		case d.isSpareColumn(r):
			s := d.command(DiscardColumn, r, wire.StepDiscard, wire.ColumnFormer, "deleting the former")
			if s.basis = d.Set; !slices.Contains(d.Removed, r.Column.Set) { // no report can bring a removed set back
				s.Witnesses = d.witnesses()
			}
		case d.Set == nil || r.Column.Set != d.Set.ID || d.restsOnGuess():
			d.keep(r.Column.Set, r.SizeBytes)
		}
	}
}

// whySpare describes a set whose record may be removed. It returns "" for any other set.
func (d *setDecision) whySpare() string {
	hasReported := func(i int) bool { return d.holder(i).Presence >= place.Unknown || d.holder(i).Loss != node.NotLost }
	switch {
	case d.Set != nil && d.Set.State == state.Creating && !d.holdsFragments() && d.count(hasReported) > 0:
		return "a set that was not finished"
	case d.taken == nil:
	case d.emptyColumns() != nil:
		return "an empty set"
	case d.count(d.standsAlone) == d.Set.Scheme.Data:
		return "the parity of dissolved stripes"
	}
	return ""
}

// emptyColumns returns nil unless more than m closed columns are complete and empty. No stripe has k fragments then. The orders close these
// columns again, and so wait for the puts in flight.
func (d *setDecision) emptyColumns() (closings []ColumnOrder) {
	for position := range d.Set.Columns {
		if r := d.Recorded(position); d.isSound(position) && !d.takesPuts(position) && r.Gaps.Skipped == 0 && !d.holdsFragments() {
			closings = append(closings, orderFor(r, wire.StepClose, wire.ColumnClosed))
		}
	}
	if d.Set.State != state.ReadOnly || d.Set.Dissolves() || len(closings) <= d.Set.Scheme.Parity {
		return nil
	}
	return closings
}

func (d *setDecision) isSpareColumn(r *topology.Column) bool {
	position := int(r.ID - r.Column.First)
	switch {
	case d.Set == nil || r.Column.Set != d.Set.ID: // its set has no record, and can't get one
		return r.FileCount == 0 || slices.Contains(d.Removed, r.Column.Set) || slices.Contains(d.Memory.GivenUp, r.Column.Set)
	case d.taken == nil || position >= len(d.Set.Columns) || !slices.Contains(d.formers(position), r):
		return false
	case d.taken(position):
		return d.standsAlone(position)
	}
	// The proof that a key is dead rests on the other columns. So they all have to be sound.
	return d.allSound() && !d.needsSuccessor(position) && d.isCompared(position) &&
		slices.Contains(d.Memory.compared[position].covered, wire.ColumnSource{ID: r.ID, Server: r.Server, Epoch: r.Column.Epoch, Former: true})
}

// Masters that have lost their records, or were set back, give out volume ids again. So a volume id never justifies the deletion of
// fragments. Columns that the records do not explain are leftovers, and wait for an operator.

// foundVolume is the value of state.Column.Checked for a column that has given way to a volume of unknown origin.
const foundVolume = 1

// isGuess reports whether a volume only seems to have replaced a column. A verification can't settle that: a volume with other blobs
// looks like a volume whose fragments were all deleted.
func isGuess(c state.Column) bool {
	// adopt promises no epoch, and twins never have the first epoch. That also tells most guesses of 0.7.0, which sets no mark.
	return c.Ordinary && (c.Promised <= 1 || c.Checked == foundVolume)
}

// restsOnGuess reports whether a set has to keep all its columns. One wrong volume is also a wrong source for the other positions.
func (f *SetFacts) restsOnGuess() bool {
	return slices.ContainsFunc(f.Set.Columns, isGuess) && !slices.Contains(f.Memory.GivenUp, f.Set.ID)
}

func (d *setDecision) keep(set, bytes uint64) {
	if i := slices.IndexFunc(d.Leftovers, func(l wire.Leftover) bool { return l.Set == set }); i >= 0 {
		d.Leftovers[i].Bytes += bytes
	} else {
		d.Leftovers = append(d.Leftovers, wire.Leftover{Volume: uint32(d.First), Set: set, Bytes: bytes})
	}
}
