package plan

import (
	"cmp"
	"slices"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// tendCopies takes the group of copies towards the wanted placement. Missing copies come first.
func (d *decision) tendCopies() {
	if d.copying() {
		d.continueTransfer()
	}
	if d.CatchingUp {
		return
	}
	d.Starved = d.anyOrphan(d.starves)
	busy := d.copying() || d.lacksMember() && d.repair()
	d.settleOrphans()
	for i := range d.Members {
		if d.hasOldPlacement(&d.Members[i]) {
			d.add(Step{Action: TellPlacement, Server: d.Members[i].Name})
		}
	}
	switch {
	case busy:
	case d.Volume.Change.Pending(): // a drain must not wait for its last steps, which a failing disk may never take
		if d.ChangeStuck = d.change(); d.ChangeStuck != nil || d.Volume.Placement == d.Volume.Wanted() && len(d.Members) == d.Volume.Copies() {
			d.moveLeaving()
		}
	case len(d.Members) > d.Volume.Copies():
		d.LeaveStuck = d.shrink(forSpread)
	default:
		d.moveLeaving()
	}
}

// repair takes an existing copy back, or replaces a copy that has been missing for too long. It returns false if it does neither.
func (d *decision) repair() bool {
	if o := d.returning(); o != nil {
		d.add(d.begin(Transfer{Why: ForReturn}, d.Server(serverOf(o))))
		return true
	}
	// A drain waits for the missing copy, and a copy that is being drained does not return.
	drains := d.anyDraining(d.Volume.Members) || d.anyOrphan(func(o *topology.Stray) bool { return d.Server(serverOf(o)).Draining })
	if d.LackingSince.After(d.Overdue) && !d.Memory.overdue && !drains {
		d.DelayedSince, d.OnFullDisk = d.LackingSince, d.anyOrphan(d.isOnFullDisk)
		return false
	}
	if d.Warming || len(d.Members) >= d.Volume.Wanted().Copies() {
		return false
	}
	s, err := d.addMissing(ForRepair)
	if d.RepairStuck = err; err == nil {
		d.add(s)
	}
	return err == nil
}

// returning returns the best orphan replica for a volume that lacks a member, or nil.
func (d *decision) returning() *topology.Stray {
	if !d.lacksMember() || d.Deserted || d.lostEnd() || d.isOlder() {
		return nil
	}
	copies := slices.DeleteFunc(slices.Clone(d.Orphans), func(o topology.Stray) bool {
		name := serverOf(&o)
		return !d.mayReturn(&o) || name == d.Memory.Transfer.To || d.hasFailedOn(name) || d.Server(name).Draining || d.mayDelete(d.copyOn(name)) == nil
	})
	// A copy on a machine that has its share is better than none, and is moved later. But it does not displace a copy that keeps the rule.
	apart := slices.DeleteFunc(slices.Clone(copies), func(o topology.Stray) bool { return !d.Machines.Admits(d.Volume.Placement, d.locations(""), o.At) })
	if len(apart) > 0 || d.copying() {
		copies = apart
	}
	if len(copies) == 0 {
		return nil
	}
	return new(Best(copies))
}

// whyNoSource says why the primary can't fill a new copy, or nil.
func (f *Facts) whyNoSource() error {
	switch {
	case !f.Members[0].Reported:
		return node.ErrNoPrimary
	case f.lostEnd():
		return node.ErrLostEnd
	case f.Older: // a second member would end the warning
		return errOlder
	}
	return nil
}

// addMissing returns the step that begins a missing copy. If its rack has too few servers left, the volume goes to another rack.
func (f *Facts) addMissing(why Purpose) (Step, error) {
	t := Transfer{Why: why}
	places, err := f.placesFor(piece{on: nowhere, state: lost})
	for i := 0; err != nil && f.Volume.Placement.Servers > 0 && i < len(f.Members); i++ {
		t.leftRack = f.Server(f.Members[i].Name).Site()
		if w, ok := f.outside(t.leftRack); ok {
			places, err = f.placesForCopy(w)
		}
	}
	if err = cmp.Or(f.whyNoSource(), err); err != nil {
		return Step{}, err
	}
	return f.begin(t, places...), nil
}

func (c *Cluster) anyDraining(servers []state.ServerID) bool {
	return slices.ContainsFunc(servers, func(name state.ServerID) bool { return c.Server(name).Draining })
}

// leaving returns a member that is to leave its server, and why. It returns "" if all members stay.
func (f *Facts) leaving() (state.ServerID, Purpose) {
	if m := f.first(func(m *Member) bool { return f.Server(m.Name).Draining }); m != nil {
		return m.Name, ForDrain
	}
	if m := f.first(func(m *Member) bool { return f.Server(m.Name).Site() == f.Memory.leftRack }); m != nil {
		if _, ok := f.outside(f.Memory.leftRack); ok {
			return m.Name, forSpread
		}
	}
	if excess := f.Machines.Excess(f.Volume.Placement, f.locations("")); len(excess) > 0 { // as after one machine has become three
		return state.ServerID(excess[0].Name), forSpread
	}
	return "", ""
}

// moveLeaving begins to replace a member that is to leave.
func (d *decision) moveLeaving() {
	from, why := d.leaving()
	d.Unfinished = d.Unfinished || from != ""
	switch {
	case from == "", why == ForDrain && d.Server(from).Paused:
	case d.lacksMember() && (why != ForDrain || d.RepairStuck == nil): // the repair comes first, if it is possible
	// A drain does not wait for sound copies, because its disk may be about to fail.
	case why == forSpread && (d.Warming || d.Volume.Change.Pending() || d.Volume.DiskVersion != 3 || d.areSound(0, "") != nil):
	default:
		places, err := d.placesFor(d.copyOn(from))
		if err = cmp.Or(d.whyNoSource(), err); err == nil {
			d.add(d.begin(Transfer{From: from, Why: why}, places...))
		} else if !d.Warming {
			d.LeaveStuck = err
		}
	}
}

// byWorth returns the members, the most valuable first: the primary, unless its copy is damaged or is being drained.
func (f *Facts) byWorth() (all []topology.Location) {
	for _, m := range slices.SortedStableFunc(slices.Values(f.Members), func(a, b Member) int {
		return cmp.Or(place.FirstIf(!a.isDamaged(), !b.isDamaged()), place.FirstIf(!f.Server(a.Name).Draining, !f.Server(b.Name).Draining))
	}) {
		all = append(all, f.Server(m.Name).Location())
	}
	return all
}

// keepers returns the members that stay under a placement.
func (f *Facts) keepers(p blob.Placement) []topology.Location {
	all := f.byWorth()
	if p == f.Volume.Placement && len(all) == p.Copies() && topology.AreApart(p, all) && len(f.Machines.Excess(p, all)) == 0 {
		return all // they may be further apart than the placement asks for
	}
	return f.Machines.Keep(p, all)
}

// shrink begins to remove a member that the placement does not need, as after a change of the leader during a move. It returns a lasting obstacle.
func (d *decision) shrink(why Purpose) (obstacle error) {
	d.Unfinished = true
	all, keep := d.byWorth(), d.keepers(d.Volume.Placement)
	if len(keep) < d.Volume.Copies() { // no choice meets the placement
		keep = all[:1]
	}
	if d.lagging("") != nil {
		return nil
	}
	for _, at := range slices.Backward(all) {
		if from := state.ServerID(at.Name); !slices.Contains(keep, at) {
			if obstacle = d.mayDelete(d.copyOn(from)); obstacle == nil {
				d.add(d.begin(Transfer{From: from, Why: why}, d.Server(state.ServerID(keep[0].Name))))
				break
			}
		}
	}
	return obstacle
}
