package plan

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// recomparePulses is after how many heartbeat intervals a column with gaps is compared again, although no column has come or gone.
// Filers delete half-written stripes meanwhile.
const recomparePulses = 60

type setDecision struct {
	*SetFacts
	SetOutlook
	dissolves bool
}

// DecideSet returns what is to be done for a set that this leader is not creating. It changes nothing.
func DecideSet(f *SetFacts) SetOutlook {
	d := &setDecision{SetFacts: f}
	switch {
	case f.Taken:
	case f.Set == nil:
		d.adopt()
	case f.Set.State == state.Creating:
		d.abandon()
	default:
		if f.Set.Dissolves() {
			d.Stage, d.FirstColumn = Begun, slices.IndexFunc(f.Set.Columns, func(c state.Column) bool { return !c.Ordinary })
		}
		if d.explain(); !d.updateColumns() && !f.Blind {
			d.tend()
		}
	}
	if !f.Blind && (f.Taken || f.Set != nil) {
		d.settleUnrecorded()
	}
	return d.SetOutlook
}

func (d *setDecision) record(next *state.Set, doing string) {
	d.Steps = append(d.Steps, SetStep{Record: next, Doing: doing})
}

// command adds a step for a column that is reported.
func (d *setDecision) command(action SetAction, r *topology.Column, step wire.ColumnStep, phase wire.ColumnPhase, doing string) *SetStep {
	o := orderFor(r, step, phase)
	d.Steps = append(d.Steps, SetStep{SetAttempt: SetAttempt{action, int(r.ID - r.Column.First), o.Server}, Orders: []ColumnOrder{o},
		Doing: fmt.Sprintf("%s volume %d on %s", doing, r.ID, d.Server(o.Server).Address)})
	return &d.Steps[len(d.Steps)-1]
}

// adopt records a set that no master knows. updateColumns then adds its columns. It is closed, because a rebuild may have begun.
func (d *setDecision) adopt() {
	if len(d.Reports) == 0 || d.First > state.MaxAdopted {
		return
	}
	c := d.Reports[0].Column
	scheme := state.Scheme{Data: int(c.Data), Parity: int(c.Parity)}
	columns := make([]state.Column, scheme.Shards())
	for position, v := range d.Volumes { // the set seems to have been dissolving: see isGuess
		columns[position].Ordinary = v.Removed || v.Volume != nil && v.Volume.Collection == d.Reports[0].Collection
	}
	d.record(&state.Set{ID: c.Set, First: d.First, Collection: d.Reports[0].Collection, Placement: blob.PlacementFromByte(c.Replication),
		Scheme: scheme, State: state.ReadOnly, Columns: columns}, "registering a set that no master knew")
}

// abandon ends a creation that has failed, or that an earlier leader has begun. Such a set was never assigned, unless the records are older
// than the columns. So at least one holder has to report.
func (d *setDecision) abandon() {
	if d.holdsFragments() {
		d.record(d.Set.In(state.ReadOnly), "closing")
	} else if !d.Blind && d.count(func(i int) bool { return d.holder(i).Presence >= Unknown || d.holder(i).Loss != node.NotLost }) > 0 {
		d.Steps = append(d.Steps, SetStep{SetAttempt: SetAttempt{Action: RemoveSet}, Doing: "deleting a set that was not finished"})
	}
}

// updateColumns brings the record in line with the reports. That ends each rebuild and each move, so neither needs the leader's memory.
func (d *setDecision) updateColumns() (changed bool) {
	next := d.Set
	for position, before := range d.Set.Columns {
		if c := d.updated(position); c != before {
			if next = next.With(position, c); c.Epoch != before.Epoch {
				next.State = state.ReadOnly
			}
			if next.HasTwins(position) && (c.Ordinary || c.Promised != before.Promised) { // the records are older than the disks
				next.Twins = state.Twins{}
			}
		}
	}
	if next != d.Set {
		d.record(next, "recording its columns")
	}
	return next != d.Set
}

func (d *setDecision) updated(position int) state.Column {
	c, own, rebuilt := d.Set.Columns[position], d.Recorded(position), d.rebuilt(position)
	if c.Ordinary {
		return c
	}
	if d.hasUnknownVolume(position) {
		return state.Column{Ordinary: true, Promised: c.Promised, Checked: foundVolume}
	}
	for _, r := range append(d.formers(position), own) {
		if r != nil && r.Column.Epoch > c.Promised { // a reopening, or masters with newer records, have given out that epoch
			c = state.Column{Holder: state.ServerID(r.Server), Epoch: r.Column.Epoch, Promised: r.Column.Epoch}
		}
	}
	switch {
	case c != d.Set.Columns[position] || d.Blind:
	case c.Target != "" && own != nil && !d.needsSuccessor(position) && (rebuilt != nil || !d.mayLeave(position)):
		c.Target = "" // the holder is back, and takes deletes that the new column would miss
	case rebuilt != nil && d.condition(position) != unlisted:
		// The new column is compared at once, because a source may have come back while it was built.
		c = state.Column{Holder: c.Target, Epoch: c.Promised, Promised: c.Promised}
	case own != nil && slices.ContainsFunc(d.Memory.compared[position].among, func(a appearance) bool {
		return a == appearance{own.ID, own.Server, c.Epoch, own.Incarnation, a.doubts}
	}):
		c.Checked = own.Incarnation
	}
	return c
}

func (d *setDecision) mayLeave(position int) bool {
	return d.holder(position).Draining || d.movedTo(position) != nil ||
		d.excess(d.Set.Holders()) > 0 && !d.placer(d.Set.Placement, nil).outgrown(d.Set.Scheme)
}

func (d *setDecision) tend() {
	if d.closeColumns(); d.removeIfEmpty() {
		return
	}
	d.dissolves = d.MustDissolve()
	taken := d.dissolve()
	breaks, recorded := d.breaksPolicy()
	// Gateways have reserved keys in an open set, so only its closing ends their stripes at once.
	closes := d.dissolves || breaks && recorded || d.NoStripes || d.count(d.isSpent) > 0 || d.excess(d.Set.Holders()) > 0
	for position := range d.Set.Columns {
		closes = !taken(position) && d.replace(position) || closes || d.holder(position).Draining
	}
	if closes && d.Set.State == state.Writable {
		d.record(d.Set.In(state.ReadOnly), "closing")
	}
	for position := range d.Set.Columns {
		if !taken(position) {
			d.complete(position)
		}
	}
}

// takesPuts reports whether a column can be closed, and is not closed yet.
func (d *setDecision) takesPuts(position int) bool {
	r := d.Recorded(position)
	return r != nil && r.Column.Phase == wire.ColumnOpen && !r.Causes().Has(unwritable)
}

func (d *setDecision) closeColumns() {
	for position := range d.Set.Columns {
		if d.Set.State == state.ReadOnly && d.takesPuts(position) {
			d.command(CloseColumn, d.Recorded(position), wire.StepClose, wire.ColumnClosed, "closing")
		}
		for _, r := range d.formers(position) {
			if r.Column.Phase != wire.ColumnFormer && !r.Causes().Has(unwritable) {
				d.command(CloseColumn, r, wire.StepClose, wire.ColumnFormer, "retiring")
			}
		}
	}
}

// removeIfEmpty removes a set of which more than m closed columns are complete and empty. No stripe has k fragments then.
func (d *setDecision) removeIfEmpty() bool {
	if d.Set.State != state.ReadOnly || d.holdsFragments() || d.Set.Dissolves() {
		return false
	}
	s := SetStep{SetAttempt: SetAttempt{Action: RemoveSet}, Doing: "deleting an empty set"}
	for position := range d.Set.Columns {
		if r := d.Recorded(position); d.isSound(position) && !d.takesPuts(position) && r.Gaps.Skipped == 0 {
			s.Orders = append(s.Orders, orderFor(r, wire.StepClose, wire.ColumnClosed)) // it waits for the puts in flight
		}
	}
	if len(s.Orders) <= d.Set.Scheme.Parity {
		return false
	}
	d.Steps = append(d.Steps, s)
	return true
}

// sources returns the columns that a step for one column may read, and counts their positions.
func (d *setDecision) sources(without *topology.Column) (all []wire.ColumnSource, positions int) {
	for position := range d.Set.Columns {
		before := len(all)
		if r := d.Recorded(position); r != nil && r != without {
			all = append(all, wire.ColumnSource{ID: r.ID, Server: r.Server, Epoch: r.Column.Epoch})
		}
		if m := d.memberOf(position); m != nil {
			all = append(all, wire.ColumnSource{ID: uint32(d.Set.VolumeID(position)), Server: string(m.Name)})
		}
		for _, r := range d.formers(position) {
			all = append(all, wire.ColumnSource{ID: r.ID, Server: r.Server, Epoch: r.Column.Epoch, Former: true})
		}
		positions += min(len(all)-before, 1)
	}
	return all, positions
}

// replace rebuilds or moves a column, if that is due. It returns true if the column has a place, so that the set has to be closed.
func (d *setDecision) replace(position int) bool {
	holder, c, b := d.holder(position), d.condition(position), Backlog{Kind: wire.WorkRepair, Bytes: uint64(d.ColumnBytes())}
	// A move begins only while no other column is being replaced.
	idle := d.count(func(i int) bool { return i != position && d.Set.Columns[i].Target != "" && d.isReported(i) }) == 0
	var places []*Server
	switch {
	case d.dissolves && !d.needsSuccessor(position) && c <= unlisted: // a move would be wasted
		return false
	case d.needsSuccessor(position), c == intact && holder.Draining:
		if places = d.placesFor(position, false); places == nil && !d.dissolves {
			b.Stuck = fmt.Sprintf("the pieces of %s have no place: %s", cmp.Or(holder.Address, "a lost disk"), d.noPlace())
		}
	case idle && d.movedTo(position) != nil:
		places = []*Server{d.movedTo(position)}
	case c == intact && idle && d.mayLeave(position):
		places = d.placesFor(position, true)
	}
	sources, positions := d.sources(nil)
	if r := d.Recorded(position); b.Stuck != "" && c == damaged && d.Needs(r) {
		b.Stuck = fmt.Sprintf("large objects depend on their pieces on %s, so keep that disk. Replace the other broken disks, or add a disk", holder.Address)
	}
	if positions < d.Set.Scheme.Data {
		places, b.Stuck = nil, "too few of its disks are left: bring back the missing disks or servers"
	}
	switch {
	case c == intact && holder.Draining:
		b.Kind, b.Bytes = wire.WorkDrain, 0
	case c == intact && d.Memory.Move != nil && d.Memory.Move.Number == position && places != nil:
		b.Kind, d.Moves, d.Remembers = wire.WorkBalance, true, true
	case c <= unlisted && places == nil && !d.needsSuccessor(position):
		return false
	}
	if b.Kind != wire.WorkBalance { // the balance counts its own plan
		d.Backlog = append(d.Backlog, b)
	}
	if places == nil || d.Growing || !d.needsSuccessor(position) && (holder.Paused || !idle) {
		return false
	}
	if d.isClosed() {
		d.rebuild(position, places, sources, b.Kind)
	}
	return true
}

// isClosed reports whether the keys of a set can be listed. A stripe that is still acknowledged is in all columns that are closed.
// So k of them are enough, and one that hangs holds nothing up.
func (d *setDecision) isClosed() bool {
	closed := d.count(func(i int) bool {
		return d.isOrdinary(i) || d.isReported(i) && d.Recorded(i).Column.Phase != wire.ColumnOpen
	})
	return d.Set.State == state.ReadOnly && (d.count(d.takesPuts) == 0 || closed >= d.Set.Scheme.Data)
}

func (d *setDecision) rebuild(position int, places []*Server, sources []wire.ColumnSource, work wire.WorkKind) {
	c, id, moves := d.Set.Columns[position], uint32(d.Set.VolumeID(position)), d.condition(position) == intact
	need := &Need{units: CopyUnits, yields: !d.needsSuccessor(position) && work != wire.WorkDrain}
	if d.ColumnBytes()*int64(d.Set.Scheme.Data) <= littleBytes {
		need.units = 1
	}
	to := d.pick(places, need)
	s := SetStep{SetAttempt: SetAttempt{RebuildColumn, position, to.Name}, Need: need, Work: work, Doing: fmt.Sprintf("rebuilding volume %d on %s", id, to.Address)}
	if c.Target != to.Name || !d.needsSuccessor(position) {
		c.Target, c.Promised = to.Name, max(c.Promised, 1)+1
		s.Record = d.Set.With(position, c)
	}
	order := ColumnOrder{to.Name, wire.ColumnCommand{Step: wire.StepRebuild, ID: id, Collection: d.Set.Collection, Sources: sources,
		Column: node.ColumnOf(d.Set, c.Promised, wire.ColumnClosed), Bytes: uint64(d.ColumnBytes()), Reserve: d.needsSuccessor(position)}}
	if moves { // deletes wait from now on, because the new column would miss them
		s.Orders, s.Doing = []ColumnOrder{orderFor(d.Recorded(position), wire.StepClose, wire.ColumnFormer)}, fmt.Sprintf("moving volume %d to %s", id, to.Address)
	} else {
		order.Class = d.repairClass()
	}
	s.Orders = append(s.Orders, order)
	d.Steps = append(d.Steps, s)
}

func (d *setDecision) repairClass() string {
	if d.Margin <= 0 {
		return iosched.Urgent.String()
	}
	return iosched.Repair.String()
}

// complete has a column fetch the fragments that it lacks, and then deletes the former columns that have nothing more to give.
func (d *setDecision) complete(position int) {
	r, formers := d.Recorded(position), d.formers(position)
	if r == nil || d.needsSuccessor(position) || d.isSound(position) && r.Gaps.Skipped == 0 && len(formers) == 0 {
		return
	}
	d.Remembers = true
	last, allSound := d.Memory.compared[position], d.count(d.isSound) == len(d.Set.Columns)
	// A comparison that covers a former column reads all fragments. It is not repeated while its result is of no use.
	outdated := d.Now.Sub(last.at) >= recomparePulses*d.Pulse && (allSound || hasGaps(r) || len(last.covered) == 0)
	if !slices.Equal(last.among, d.appearances()) || outdated || d.isUnchecked(position) {
		if sources, positions := d.sources(r); positions >= d.Set.Scheme.Data {
			s := d.command(CompleteColumn, r, wire.StepComplete, r.Column.Phase, "checking")
			s.Orders[0].Sources, s.Orders[0].Class, s.Need = sources, d.repairClass(), &Need{units: CopyUnits / 4, yields: !hasGaps(r)}
		}
		return
	}
	// The proof that a key is dead rests on the other columns. So they all have to be sound.
	for _, former := range formers {
		if allSound && slices.Contains(last.covered, wire.ColumnSource{ID: former.ID, Server: former.Server, Epoch: former.Column.Epoch, Former: true}) {
			d.command(DiscardColumn, former, wire.StepDiscard, wire.ColumnFormer, "deleting the former")
		}
	}
}
