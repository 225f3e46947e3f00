package plan

import (
	"fmt"
	"slices"
	"strings"

	"weed/client"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// explain fills in the margin and the trouble. The reason names no volume, so that the sets on the same disks share it.
func (d *setDecision) explain() {
	_, d.Margin = d.survives()
	for position, c := range d.Set.Columns {
		switch {
		case d.IsDissolved() && (!c.Ordinary || d.volumeAt(position).Removed): // no read needs it
		case d.isWhole(position):
			d.Unchecked = d.Unchecked || d.isUnchecked(position) || d.isAwaited(position)
		case c.Holder == "":
			d.Missing++
		default:
			d.Missing, d.Trouble.Servers = d.Missing+1, append(d.Trouble.Servers, d.holder(position).Address)
		}
	}
	if d.Missing == 0 {
		return
	}
	slices.Sort(d.Trouble.Servers)
	where := "disks that have not reported"
	if len(d.Trouble.Servers) > 0 {
		where = strings.Join(d.Trouble.Servers, ", ")
	}
	d.Trouble.Kind, d.Trouble.Reason = wire.TroubleColumnMissing, fmt.Sprintf("large objects lack their pieces on %s, and are read from the other "+
		"disks. The masters rebuild these pieces on a disk that can take them", where)
	if d.Margin < 0 {
		d.Trouble.Kind, d.Trouble.Reason = wire.TroubleStripesLost, fmt.Sprintf("large objects can't be read without their pieces on %s: bring back "+
			"those disks or servers", where)
	}
	// Masters that have lost their records have also forgotten which sets were deleted. Only the rows know whether these columns are needed.
	if d.Margin < 0 && len(d.Trouble.Servers) == 0 {
		d.Trouble.Reason = "the masters have found too few pieces of some large objects, and have no record of the others. Unless a disk is missing or " +
			"a restore is running, the pieces may be left over from deleted objects: if weed check names no object, weed disk giveup deletes them"
	}
}

// countSet adds a set to the account. Its ordinary volumes count by themselves.
func (u *future) countSet(f *SetFacts) {
	var whole []space.Piece
	var size, garbage uint64
	for i := range f.Reports {
		r := &f.Reports[i]
		whole = append(whole, space.Piece{Server: r.Server, Bytes: r.SizeBytes})
		size, garbage = size+r.SizeBytes, garbage+min(r.DeletedByteCount, r.SizeBytes)
	}
	leaves := func(position int) bool {
		return f.condition(position) != intact || !u.account.Has(string(f.Set.Columns[position].Holder))
	}
	if f.Set.Scheme.Parity < f.Set.Placement.Copies()-1 {
		u.shards, u.live = u.shards+int64(size), u.live+int64(f.DataBytes())
	}
	dissolves := f.MustDissolve()
	if dissolves && f.policy().Mode != state.Copies { // each column waits for the encoding of the last ones, so its data can't stay in copies
		u.recoded += int64(f.DataBytes())
	}
	if dissolves || u.encodes && f.count(leaves) > 0 && len(f.Set.Columns) <= u.account.Servers() {
		u.account.Rewrite(f.DataBytes(), whole)
	} else {
		u.account.Keep(f.storedBytes(), garbage*uint64(f.Set.Scheme.Data)/uint64(max(len(whole), 1)), whole)
	}
}

// rehearse places a column as if it had been rebuilt, and returns false if it has no place. A rehearsal owns the facts and their cluster.
func (f *SetFacts) rehearse(position int) bool {
	places := f.placesFor(position, false)
	if places != nil {
		f.assume(position, places[0])
	}
	return places != nil
}

func (f *SetFacts) assume(position int, to *place.Server) {
	c := f.Set.Columns[position]
	c.Target, to.FreeSlots, to.Free = to.Name, to.FreeSlots-1, to.Free.With(space.Claim{Takes: f.ColumnBytes()})
	f.Set = f.Set.With(position, c)
}

func (f *SetFacts) rehearseRepairs() {
	for position := range f.Set.Columns {
		if !f.isOrdinary(position) && f.condition(position) >= damaged && !f.holder(position).Draining {
			f.rehearse(position)
		}
	}
}

// drainSet is drain for a set. An empty set is deleted.
func (check *drainCheck) drainSet(f *SetFacts, begun bool) {
	empty := !f.holdsFragments() && f.count(f.isSound) > f.Set.Scheme.Parity
	dissolves := f.MustDissolve()
	for position := range f.Set.Columns {
		on := f.holder(position)
		if !on.Draining || on.Paused || empty {
			continue
		}
		if check.volumes++; !slices.Contains(check.on, on.Address) {
			check.on = append(check.on, on.Address)
		}
		if dissolves {
			check.narrows[on.Name] = true
		}
		// The reports already show what a running move has written. To count that twice would pause a drain that just fits.
		// The recorded target alone proves nothing, because it stays after a move has failed.
		moves := begun && takesColumn(f.Server(f.Set.Columns[position].Target)) && (slices.Contains(f.Rebuilding, position) || f.rebuilt(position) != nil)
		if dissolves || moves || f.rehearse(position) {
			continue
		}
		if check.homeless, check.failed[on.Name] = check.homeless+1, true; check.example == "" {
			check.example, check.advice = fmt.Sprintf("volume %d", f.Set.VolumeID(position)), f.whyNoPlace()
		}
	}
}

// WhyNotLost returns nil if no stripe of a set can ever be read again. Otherwise it says what may still bring the stripes back.
// brokenDisk is the kind of error for a disk that has to be given up first.
func (f *SetFacts) WhyNotLost(brokenDisk error) error {
	left := f.count(func(i int) bool {
		return f.isOrdinary(i) && !f.volumeAt(i).Removed || f.isReported(i) || f.rebuilt(i) != nil || len(f.formers(i)) > 0
	})
	switch {
	case f.Blind || f.Growing || f.Set.State == state.Creating:
		return node.ErrCatchingUp
	case left >= f.Set.Scheme.Data:
		return fmt.Errorf("%d of the %d disks of its stripes are there, and %d are enough", left, len(f.Set.Columns), f.Set.Scheme.Data)
	}
	for position, c := range f.Set.Columns {
		on := f.holder(position)
		denied := node.PermissionError(on.Address, on.Disks)
		switch broken := topology.BrokenDisks(on.Disks); {
		case c.Holder == "" || f.isReported(position) || on.Loss != node.NotLost:
		case on.Presence < place.Unknown:
			return node.MayReturn(on.Address)
		case denied != nil:
			return denied
		case len(broken) > 0:
			return fmt.Errorf("the disk of %s on %s %s: %w", broken[0].Dir, on.Address, broken[0].Predicate(), brokenDisk)
		}
	}
	return nil
}

// Describe returns a set as erasure.status shows it, without what is being done.
func (f *SetFacts) Describe() client.ErasureSet {
	s := client.ErasureSet{VolumeID: uint32(f.First), Volumes: len(f.Set.Columns), Intact: f.countIntact(), Collection: f.Set.Collection,
		Size: f.storedBytes(), Scheme: f.Set.Scheme.String(), Replication: f.Set.Placement.String(), State: "closed", DissolveSeconds: f.dissolveSeconds()}
	_, s.Margin = f.survives()
	switch s.Margin = max(s.Margin-f.count(f.isAwaited), -1); {
	case f.MustDissolve():
		s.State = "dissolving"
	case f.Set.State == state.Writable:
		s.State = "open"
	}
	return s
}
