package plan

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/cluster/space"
	"weed/internal/text/amount"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// A set dissolves one data column after the other. The column stays on record until twins of it are complete on several other servers.
// So its ordinary volume has all its copies from its start, and never depends on the parity.

// Stage says how far a set is on its way to ordinary volumes.
type Stage uint8

// The stages.
const (
	Stays   Stage = iota
	Queued        // it waits for other sets, or is stuck
	Begun         // it takes more space until it has ended
	Twinned       // it also has twins that the encoder does not know yet
)

func (f *SetFacts) isOrdinary(position int) bool { return f.Set.Columns[position].Ordinary }

// IsDissolved reports whether only the parity is left of a set.
func (f *SetFacts) IsDissolved() bool { return f.count(f.isOrdinary) == f.Set.Scheme.Data }

// volumeAt never returns nil.
func (f *SetFacts) volumeAt(position int) *Facts {
	if v := f.Volumes[position]; v != nil {
		return v
	}
	return &Facts{Cluster: f.Cluster}
}

// memberOf returns a member from which the fragments of an ordinary volume can be read, or nil.
func (f *SetFacts) memberOf(position int) *Member {
	v := f.Volumes[position]
	if v == nil || v.Volume == nil {
		return nil
	}
	// The members of a new volume report the first epoch before they have met each other.
	return cmp.Or(v.first(func(m *Member) bool { return v.current(m) && !m.isDamaged() }),
		v.first(func(m *Member) bool { return m.Reported && m.WholeIn+1 >= v.Volume.Epoch }))
}

// isRedundant reports whether an ordinary volume has all its copies and shards, and survives what its replication promises.
func (f *SetFacts) isRedundant(position int) bool {
	v := f.volumeAt(position)
	if v.Volume == nil || v.Older || v.areSound(v.Volume.Copies(), "") != nil {
		return false
	}
	machines, disks := v.survives()
	asked := v.Volume.Asked()
	_, shards := v.layers(nil)
	return disks >= asked.Copies()-1 && machines >= f.Machines.Survived(asked) &&
		!slices.ContainsFunc(shards.pieces, func(p piece) bool { return p.state != intact || p.on.Presence != place.Ready })
}

// standsAlone reports whether a data position needs nothing of its set any more.
func (f *SetFacts) standsAlone(position int) bool {
	return f.isOrdinary(position) && !f.restsOnGuess() && (f.volumeAt(position).Removed || f.Memory.verified[position] && f.isRedundant(position))
}

// hasUnknownVolume reports whether masters with newer records have turned a column into a volume. Only complete twins are released, and
// the volume may have taken other blobs since. So it wins against any column.
func (f *SetFacts) hasUnknownVolume(position int) bool {
	after := uint64(1) // no twin has the first epoch
	if f.Set.HasTwins(position) {
		after = f.Set.Columns[position].Promised
	}
	v := f.Volumes[position]
	return v != nil && v.anyOrphan(func(o *topology.Stray) bool { return o.Info.Collection == f.Set.Collection && o.Info.WholeIn > after })
}

// dissolve takes a set towards ordinary volumes, if that is due.
func (d *setDecision) dissolve() {
	if !d.dissolves {
		if d.Set.Scheme.Parity < d.Set.Placement.Copies()-1 {
			d.Backlog = append(d.Backlog, Backlog{Kind: wire.WorkEncoding, Stuck: "it needs more parity, but no such scheme fits: add or replace a disk"})
		}
		return
	}
	d.Stage, d.Unfinished = max(d.Stage, Queued), true
	if d.restsOnGuess() {
		d.keep(d.Set.ID, 0) // its record waits for the operator, even if no column is reported
	} else {
		d.verifyVolumes()
	}
	b, position := Backlog{Kind: wire.WorkEncoding, Bytes: d.DataBytes()}, d.Set.Twins.Position
	switch {
	case d.tendTwins():
		d.Stage = Twinned
	case d.IsDissolved() && d.restsOnGuess():
		b.Stuck = "the masters have no record of how its stripes became volumes: weed disk giveup deletes the old pieces"
	case d.IsDissolved():
	case d.recordTwins():
		d.Stage, position = Twinned, d.Memory.twinned.Position
	default:
		position, b.Stuck = d.twinNext()
	}
	if d.Backlog = append(d.Backlog, b); d.anyDraining(d.Set.Holders()) {
		d.Backlog = append(d.Backlog, Backlog{Kind: wire.WorkDrain, Stuck: b.Stuck})
	}
	d.taken = func(i int) bool { return i == position || d.isOrdinary(i) || d.IsDissolved() }
}

// verifyVolumes verifies the ordinary volumes, so that their columns can go.
func (d *setDecision) verifyVolumes() {
	for position := range d.Set.Scheme.Data {
		if d.isOrdinary(position) && d.isRedundant(position) && !d.standsAlone(position) {
			o := d.order(d.memberOf(position).Name, wire.StepVerify, position, 1)
			d.add(Step{Action: VerifyVolume, Position: position, Server: o.Server, Orders: []ColumnOrder{o},
				Need: &Need{units: CopyUnits / 4}, Work: wire.WorkEncoding, Doing: fmt.Sprintf("verifying volume %d", o.ID)})
		}
	}
}

// order returns an order that reads from the whole set.
func (d *setDecision) order(to state.ServerID, step wire.ColumnStep, position int, epoch uint64) ColumnOrder {
	sources, _ := d.sources(nil)
	o := ColumnOrder{to, wire.ColumnCommand{Step: step, ID: uint32(d.Set.VolumeID(position)), Collection: d.Set.Collection, Sources: sources,
		Column: node.ColumnOf(d.Set, epoch, wire.ColumnFormer), Class: d.EncodingClass(), Needless: d.Needless}}
	if d.Missing > 0 {
		o.Class = d.repairClass()
	}
	return o
}

// twinOn returns the report of a twin that can be released, or nil.
func (f *SetFacts) twinOn(server state.ServerID, position int) *topology.Column {
	r := f.find(position, server, f.Set.Columns[position].Promised)
	if r == nil || r.Causes().Has(unwritable|wire.ReadOnlyAnyDamage) {
		return nil
	}
	return r
}

// tendTwins releases the twins that are on record, and then records their volume. It returns false if that is done.
func (d *setDecision) tendTwins() (waiting bool) {
	t := &d.Set.Twins
	if len(t.Members) == 0 || d.isRedundant(t.Position) || d.volumeAt(t.Position).Removed {
		return false
	}
	epoch, id := d.Set.Columns[t.Position].Promised, d.Set.VolumeID(t.Position)
	s := Step{Action: ReleaseTwins, Position: t.Position, Work: wire.WorkEncoding, Doing: fmt.Sprintf("releasing the copies of volume %d", id)}
	released, expected := false, false
	for _, name := range slices.Backward(t.Members) { // the primary then finds its followers
		if r := d.twinOn(name, t.Position); r != nil {
			o := orderFor(r, wire.StepRelease, wire.ColumnFormer)
			o.Twins.Members = names(t.Members)
			s.Orders = append(s.Orders, o)
		}
		o := d.volumeAt(t.Position).OrphanOn(name)
		released, expected = released || o != nil && o.Info.WholeIn == epoch, expected || d.Server(name).Presence == place.Away
	}
	switch {
	case len(s.Orders) > 0: // a twin that comes back late is an ordinary copy that was away
		d.add(s)
	case d.isOrdinary(t.Position):
	case released:
		d.record(d.Set.With(t.Position, state.Column{Ordinary: true, Promised: epoch}), fmt.Sprintf("recording volume %d", id))
	case !expected:
		next := *d.Set
		next.Twins = state.Twins{}
		d.record(&next, "giving up lost copies")
	}
	return !d.isOrdinary(t.Position)
}

// recordTwins records the twins that this leader has had built, if all are still there. Any leader can go on from that record.
func (d *setDecision) recordTwins() bool {
	s := d.Memory.twinned
	if s == nil || d.Set.Columns[s.Position].Promised != s.Record.Columns[s.Position].Promised ||
		!d.needsSuccessor(s.Position) || // a holder that has come back takes deletes, which the twins miss
		slices.ContainsFunc(s.twins.Members, func(name state.ServerID) bool { return d.twinOn(name, s.Position) == nil }) {
		return false
	}
	next := *d.Set
	next.Twins = s.twins
	d.record(&next, "recording the copies of a column")
	return true
}

// nextColumn returns the data column to dissolve, or -1. A column that confirms no deletes comes first. A draining disk frees no space, and comes last.
func (d *setDecision) nextColumn() int {
	// On servers of 0.7.0, two such columns keep each other's deleted stripes alive. If those are damaged, neither can be replaced.
	waits := d.count(func(i int) bool { return d.isReported(i) && d.needsSuccessor(i) && d.placesFor(i, false) != nil }) > 0
	var due []int
	for position, c := range d.Set.Columns[:d.Set.Scheme.Data] {
		// A repair comes first if it has a place, because no doubtful stripe can stop it.
		rebuilds := (c.Target != "" || d.condition(position) >= damaged) && d.placesFor(position, false) != nil
		if !rebuilds && (d.needsSuccessor(position) || d.condition(position) == intact && !waits) {
			due = append(due, position)
		}
	}
	if due == nil {
		return -1
	}
	return slices.MinFunc(due, func(a, b int) int {
		return cmp.Or(place.FirstIf(d.needsSuccessor(a), d.needsSuccessor(b)), place.FirstIf(d.isReported(a), d.isReported(b)),
			place.FirstIf(!d.holder(a).Draining, !d.holder(b).Draining), cmp.Compare(d.free(d.holder(a)).Work, d.free(d.holder(b)).Work))
	})
}

// waitsForTurn reports whether other work has to free space first. Parity goes only at the end, so few sets dissolve at a time.
func (d *setDecision) waitsForTurn(position int) bool {
	most := d.MostExpanded()
	if d.Tight {
		most = 1
	}
	if d.needsSuccessor(position) && (d.Stage == Begun || d.condition(position) == intact) { // that is a repair, or a second attempt
		return false
	}
	last := d.volumeAt(d.Set.Twins.Position)
	return d.Waiting >= most || d.Stage == Queued && d.Begun >= most || last.Volume != nil && !last.settled()
}

// twinNext begins the twins of a column. It returns the position of that column or -1, and a lasting obstacle.
func (d *setDecision) twinNext() (position int, stuck string) {
	_, positions := d.sources(nil)
	switch position = d.nextColumn(); {
	case d.Twinning:
		d.Stage = Twinned
		return position, ""
	case positions < d.Set.Scheme.Data:
		return -1, "too few of its disks are left: bring back the missing disks or servers"
	case position < 0 || d.Growing || !d.isClosed() || d.waitsForTurn(position):
		return -1, ""
	}
	if d.Stage == Queued && !d.holdsFragments() && (d.Unchecked || d.count(d.takesPuts) > 0) { // it is about to be deleted
		return -1, ""
	}
	if lacking := d.lacksToDissolve(); lacking > 0 && d.Stage == Queued && !d.anyDraining(d.Set.Holders()) { // a drain has its own rehearsal
		return -1, fmt.Sprintf("its large objects need another scheme, and the disks lack %s for that. Add a disk, or delete data", amount.Bytes(lacking))
	}
	twins, err := d.placeTwins(position)
	switch {
	case err != nil && d.Waiting > 0:
		return -1, ""
	case err != nil:
		return -1, err.Error()
	}
	d.add(d.twinStep(twins))
	return position, ""
}

func (d *setDecision) twinStep(t state.Twins) Step {
	c := d.Set.Columns[t.Position]
	c.Target, c.Promised = "", max(c.Promised, 1)+1
	o := d.order(t.Members[0], wire.StepTwin, t.Position, c.Promised)
	o.Bytes, o.Twins = uint64(d.ColumnBytes()), wire.Twins{Placement: t.Placement.Byte(), Second: d.Now.Unix()}
	// The attempt names no server, so that its failures add up wherever it is tried.
	s := Step{Action: TwinColumn, Position: t.Position, Record: d.Set.With(t.Position, c), Work: wire.WorkEncoding, twins: t,
		Need: &Need{units: CopyUnits, yields: d.Missing == 0, source: o.Server}, Doing: fmt.Sprintf("copying volume %d out of its stripes", o.ID)}
	if d.condition(t.Position) == intact { // deletes wait from now on, because the twins would miss them
		s.Orders = append(s.Orders, orderFor(d.Recorded(t.Position), wire.StepClose, wire.ColumnFormer))
	}
	s.Orders, s.Claims = append(s.Orders, o), space.Claims{string(o.Server): {Takes: d.ColumnBytes()}}
	o.Step, o.Sources = wire.StepClone, []wire.ColumnSource{{ID: o.ID, Server: string(o.Server), Epoch: c.Promised, Former: true}}
	for _, o.Server = range t.Members[1:] {
		s.Orders, s.Claims[string(o.Server)] = append(s.Orders, o), space.Claim{Takes: d.ColumnBytes()}
	}
	return s
}
