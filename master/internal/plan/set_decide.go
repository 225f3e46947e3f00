package plan

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/disk/iosched"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// recomparePulses is after how many heartbeat intervals a column with gaps is compared again, although no column has come or gone.
// Filers delete half-written stripes meanwhile.
const recomparePulses = 60

// waitsForCheck is the text of Outlook.Waits while a former column may be needed for a skipped key.
const waitsForCheck = "its old pieces stay while an incomplete large object may need them. Start all filers and gateways, and run weed check. " +
	"If that names objects, bring back the missing disks, or delete those objects"

type setDecision struct {
	*SetFacts
	Outlook
	dissolves bool
	// taken has the positions that repairs leave alone, because they dissolve. It is nil unless the record agrees with the reports.
	taken func(position int) bool
}

// DecideSet returns what is to be done for a set that this leader is not creating. It changes nothing.
func DecideSet(f *SetFacts) Outlook {
	d := &setDecision{SetFacts: f}
	switch {
	case f.Taken:
	case f.Set == nil:
		d.adopt()
	case f.Set.State == state.Creating:
		if d.holdsFragments() { // it was never assigned, unless the records are older than the columns
			d.record(d.Set.In(state.ReadOnly), "closing")
		}
	default:
		if f.Set.Dissolves() {
			d.Stage, d.FirstColumn = Begun, slices.IndexFunc(f.Set.Columns, func(c state.Column) bool { return !c.Ordinary })
		}
		if d.explain(); !d.updateColumns() && !f.Blind {
			d.tend()
		}
	}
	if !f.Blind && (f.Taken || f.Set != nil) {
		d.deleteSpare()
	}
	if d.Urgency = (Urgency{lacks: d.Missing > 0 || d.Unchecked, begun: true}); d.Urgency.lacks {
		d.Urgency.margin = d.Margin
	}
	return d.Outlook
}

func (d *setDecision) record(next *state.Set, doing string) {
	d.add(Step{Action: RecordSet, Record: next, Doing: doing})
}

// command adds a step for a column that is reported.
func (d *setDecision) command(action Action, r *topology.Column, step wire.ColumnStep, phase wire.ColumnPhase, doing string) *Step {
	o := orderFor(r, step, phase)
	d.add(Step{Action: action, Position: int(r.ID - r.Column.First), Server: o.Server, Orders: []ColumnOrder{o},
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
		d.excess(d.Set.Holders()) > 0 && !d.Rule(d.Set.Placement).Outgrown(d.Set.Scheme)
}

func (d *setDecision) tend() {
	d.taken = d.isOrdinary
	if d.closeColumns(); d.emptyColumns() != nil {
		return
	}
	d.dissolves, d.Unfinished = d.MustDissolve(), d.IsMisplaced()
	d.dissolve()
	breaks, recorded := d.breaksPolicy()
	// Gateways have reserved keys in an open set, so only its closing ends their stripes at once.
	closes := d.dissolves || breaks && recorded || d.NoStripes || d.count(d.isSpent) > 0 || d.excess(d.Set.Holders()) > 0 || d.isOutdone()
	for position := range d.Set.Columns {
		// A former column that has come back may have deleted stripes. Only closed columns can prove that, and so let it go.
		closes = !d.taken(position) && d.replace(position) || closes || d.holder(position).Draining || len(d.formers(position)) > 0
	}
	if closes && d.Set.State == state.Writable {
		d.record(d.Set.In(state.ReadOnly), "closing")
	}
	for position := range d.Set.Columns {
		if !d.taken(position) {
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
	if c == lost && d.count(func(i int) bool { return d.condition(i) == lost }) <= d.Set.Scheme.Parity { // or no repair will follow
		d.reserveFor(holder, d.Servers, d.ColumnBytes())
	}
	// A move begins only while no other column is being replaced.
	idle := d.count(func(i int) bool { return i != position && d.Set.Columns[i].Target != "" && d.isReported(i) }) == 0
	var places []*place.Server
	switch {
	case d.dissolves && !d.needsSuccessor(position) && c <= unlisted: // a move would be wasted
		return false
	case d.needsSuccessor(position), c == intact && holder.Draining:
		if places = d.placesFor(position, false); places == nil && !d.dissolves {
			b.Stuck = fmt.Sprintf("the pieces of %s have no place: %s", cmp.Or(holder.Address, "a lost disk"), d.whyNoPlace())
		}
	case idle && d.movedTo(position) != nil:
		places = []*place.Server{d.movedTo(position)}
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
		b.Kind, d.Moves, d.Unfinished = wire.WorkBalance, true, true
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

func (d *setDecision) rebuild(position int, places []*place.Server, sources []wire.ColumnSource, work wire.WorkKind) {
	c, id, moves := d.Set.Columns[position], uint32(d.Set.VolumeID(position)), d.condition(position) == intact
	need := &Need{units: CopyUnits, yields: !d.needsSuccessor(position) && work != wire.WorkDrain}
	if d.ColumnBytes()*int64(d.Set.Scheme.Data) <= littleBytes {
		need.units = 1
	}
	to := d.pick(places, need)
	s := Step{Action: RebuildColumn, Position: position, Server: to.Name, Need: need, Work: work, Doing: fmt.Sprintf("rebuilding volume %d on %s", id, to.Address)}
	if c.Target != to.Name || !d.needsSuccessor(position) {
		c.Target, c.Promised = to.Name, max(c.Promised, 1)+1
		s.Record = d.Set.With(position, c)
	}
	order := ColumnOrder{to.Name, wire.ColumnCommand{Step: wire.StepRebuild, ID: id, Collection: d.Set.Collection, Sources: sources,
		Column: node.ColumnOf(d.Set, c.Promised, wire.ColumnClosed), Bytes: uint64(d.ColumnBytes()), Reserve: d.needsSuccessor(position), Needless: d.Needless}}
	order.Short = d.count(func(i int) bool { return d.isReported(i) && d.Recorded(i).Short }) > 0
	if moves { // deletes wait from now on, because the new column would miss them
		s.Orders, s.Doing = []ColumnOrder{orderFor(d.Recorded(position), wire.StepClose, wire.ColumnFormer)}, fmt.Sprintf("moving volume %d to %s", id, to.Address)
	} else {
		order.Class = d.repairClass()
	}
	s.Orders, s.Claims = append(s.Orders, order), space.Claims{string(to.Name): {Takes: d.ColumnBytes()}}
	d.add(s)
}

func (d *setDecision) repairClass() string {
	if d.Margin <= 0 {
		return iosched.Urgent.String()
	}
	return iosched.Repair.String()
}

// complete has a column fetch the fragments that it lacks, and find out which former columns have nothing more to give.
func (d *setDecision) complete(position int) {
	r := d.Recorded(position)
	// A column that has never heard of a skipped key lacks it, too, and has to fetch it when a disk brings its stripe back.
	skipping := d.count(func(i int) bool { return d.isReported(i) && d.Recorded(i).Gaps.Skipped > 0 })
	if r == nil || d.needsSuccessor(position) || d.isSound(position) && skipping == 0 && len(d.formers(position)) == 0 {
		return
	}
	d.Unfinished = true
	if skipping > 0 && len(d.formers(position)) > 0 && d.Missing == 0 && !d.dissolves { // otherwise a drain has a better reason to give
		d.Waits = waitsForCheck
	}
	if sources, positions := d.sources(r); !d.isCompared(position) && positions >= d.Set.Scheme.Data {
		s := d.command(CompleteColumn, r, wire.StepComplete, r.Column.Phase, "checking")
		s.Orders[0].Sources, s.Orders[0].Class, s.Need = sources, d.repairClass(), &Need{units: CopyUnits / 4, yields: !hasGaps(r)}
		s.Orders[0].Needless, s.Compared = d.Needless, Comparison{among: d.appearances(), began: d.Now, needless: d.Needless}
	}
}

// isCompared reports whether the last comparison of a column still holds.
func (d *setDecision) isCompared(position int) bool {
	last := d.Memory.compared[position]
	// A comparison that covers a former column reads all fragments. It is not repeated while its result is of no use.
	outdated := d.Now.Sub(last.ended) >= recomparePulses*d.Pulse && (d.allSound() || hasGaps(d.Recorded(position)) || len(last.covered) == 0)
	// A verdict of the rows may let a former column go. One that has been withdrawn may not justify a deletion any more.
	outdated = outdated || !slices.Equal(last.needless, d.Needless)
	return slices.Equal(last.among, d.appearances()) && !outdated && !d.isUnchecked(position)
}
