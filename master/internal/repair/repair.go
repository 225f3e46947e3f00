package repair

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// errServersBusy says that a copy has to wait for its turn.
var errServersBusy = errors.New("the servers that may take it are busy with other copies")

// lack is a volume with too few members.
type lack struct {
	v     *state.Volume
	since time.Time
}

// lacks returns the volumes that have had too few members since before. The most endangered come first: ordered by fewest members left, then
// by most copies missing, then by longest wait.
func (rp *Controller) lacks(before time.Time) []lack {
	var all []lack
	for id, at := range rp.term.Records.AllLacking() {
		if v, ok := rp.term.Machine.Volume(id); ok && node.Served(v) && len(v.Members) < v.Copies() && (!at.After(before) || rp.isOverdue(id)) {
			all = append(all, lack{v, at})
		}
	}
	slices.SortFunc(all, func(a, b lack) int {
		return cmp.Or(cmp.Compare(len(a.v.Members), len(b.v.Members)), -cmp.Compare(a.v.Copies(), b.v.Copies()),
			a.since.Compare(b.since), cmp.Compare(a.v.ID, b.v.ID))
	})
	return all
}

// startRepairs begins to replace the copies that have been missing for too long, as many as the replication capacity allows.
func (rp *Controller) startRepairs() {
	rp.forgetRepaired()
	if !rp.Copies.hasCapacity(CopyUnits) || rp.term.Warming() {
		return
	}
	for _, l := range rp.lacks(rp.repairsDue()) {
		if !rp.Copies.hasCapacity(CopyUnits) {
			return
		}
		if rp.Copies.Of(l.v.ID) != nil {
			continue
		}
		rp.reuse(l.v.ID) // an existing copy is better than a new copy
		if rp.Copies.Of(l.v.ID) == nil && !rp.Copies.Busy(l.v.Primary, CopyUnits) {
			rp.refuseRepair(l.v, rp.repair(l.v, ForRepair, ""))
		}
	}
}

// refuseRepair notes why a volume can't be repaired, and logs each new reason. A nil error clears the note.
func (rp *Controller) refuseRepair(v *state.Volume, err error) {
	rp.Copies.mu.Lock()
	defer rp.Copies.mu.Unlock()
	if err == nil || errors.Is(err, errServersBusy) {
		delete(rp.Copies.refused, v.ID)
		return
	}
	if logged := rp.Copies.refused[v.ID]; logged == nil || logged.Error() != err.Error() {
		rp.term.Log.Warn("a missing copy of a volume can't be re-created", "volume", uint32(v.ID), "members", rp.term.AddressesOf(v.Members), "err", err)
	}
	rp.Copies.refused[v.ID] = err
}

// repair begins to create a missing copy of a volume, on the named server or on a server that the placement chooses. The error is
// ErrNoPrimary, ErrLostEnd, ErrRefused or an error of topology.ReserveCopy.
func (rp *Controller) repair(v *state.Volume, why Purpose, on string) error {
	if p := rp.term.Tree.Presence(v.ID, string(v.Primary)); !p.Heard || !p.Holds {
		return node.ErrNoPrimary
	}
	if rp.term.LostEnd(v) {
		return node.ErrLostEnd
	}
	if isOlder(rp.term.Tree, v) {
		return fmt.Errorf("%w: its last copy is older than the volume was", node.ErrRefused)
	}
	reserve := func() (*topology.Reservation, error) { return rp.reserveCopy(v, "", why.limited(), on) }
	var plan *topology.Reservation
	var err error
	if on == "" {
		plan, err = rp.racks.reserve(v, why.limited(), reserve)
	} else {
		plan, err = reserve()
	}
	if err != nil {
		return err
	}
	rp.startJob(&Job{ID: v.ID, To: state.ServerID(plan.Servers[0].Name), Why: why, plan: plan})
	return nil
}

// reserveCopy chooses a server for one more copy of a volume, and reserves a slot there. without is a member that is about to leave, or "".
// It skips servers that already hold a copy with that id, or on which a copy has recently failed. If bounded, it also skips busy servers.
func (rp *Controller) reserveCopy(v *state.Volume, without state.ServerID, bounded bool, on string) (*topology.Reservation, error) {
	now := rp.term.Now()
	orphans := rp.term.Tree.Strays(v.ID)
	size, old := copyBytes(rp.term.Tree, v), tooOldFor(rp.term.Tree, v)
	busy := false
	plan, err := rp.reserve(rp.requestFor(v, node.GroupOf(v).Key, rp.term.PlacesOf(v, without), func(name string) bool {
		server := state.ServerID(name)
		if on != "" && name != on || slices.Contains(v.Members, server) || on == "" && (old[name] || rp.Copies.Avoids(v.ID, server, now)) ||
			slices.ContainsFunc(orphans, func(s topology.Stray) bool { return s.At.Name == name }) {
			return true
		}
		waits := bounded && rp.Copies.Busy(server, CopyUnits)
		busy = busy || waits
		return waits
	}))
	if err != nil && busy {
		return nil, errServersBusy
	}
	if errors.Is(err, topology.ErrNoRoom) {
		return nil, rp.noSpaceForCopy(size, on)
	}
	if errors.Is(err, topology.ErrCannotPlace) {
		if hint := rp.term.MachineHint(v.Placement, rp.term.PlacesOf(v, without)); hint != "" {
			return nil, fmt.Errorf("%w: %s", err, hint)
		}
	}
	return plan, err
}

// Outlook says what is being done about the members of a volume, "" if there is nothing to do.
func (rp *Controller) Outlook(id blob.VolumeID) string {
	if c := rp.Copies.Of(id); c != nil {
		return c.Progress().Doing
	}
	since, lacking := rp.term.Records.LackingSince(id)
	if !lacking {
		return ""
	}
	if err := rp.Copies.refusalOf(id); err != nil {
		return "repair: not possible now: " + err.Error()
	}
	wait := since.Sub(rp.repairsDue()).Round(time.Second)
	switch {
	case wait <= 0 || rp.isOverdue(id):
		return "repair: waits for its turn"
	case rp.hasCopyOnFullDisk(id): // the repair delay would mislead, because free space ends the wait at once
		return "repair: the copy on the full disk catches up when that disk has space; otherwise it is replaced in " + wait.String()
	}
	return "repair: begins in " + wait.String()
}

var surplusKept = outage.Kind{Began: "a volume keeps more members than copies"}

// dropSurplus excludes members from volumes that have more members than copies. That happens when a copy was replaced while the old copy
// came back, or when the leader changed during a move.
func (rp *Controller) dropSurplus() {
	for _, id := range rp.term.Records.WithSurplus() {
		v, ok := rp.term.Machine.Volume(id)
		if !ok || !node.Served(v) || len(v.Members) <= v.Copies() || v.Change.Pending() || rp.Copies.Of(id) != nil ||
			rp.notInSync(v, "") != "" || rp.spreader.finish(v) {
			continue
		}
		drop := rp.surplusOf(v)
		err := rp.term.Order(string(v.Primary), wire.PathVolumeCopies, wire.ChangeCopies{ID: uint32(id), Drop: string(drop)}, nil)
		rp.term.Troubles.Note(&surplusKept, id, err, "volume", uint32(id), "members", rp.term.AddressesOf(v.Members))
	}
}

// surplusOf returns the best member to exclude: not the primary, and if possible a member without which the placement holds.
func (rp *Controller) surplusOf(v *state.Volume) state.ServerID {
	for _, member := range slices.Backward(v.Members[1:]) {
		rest := slices.DeleteFunc(slices.Clone(v.Members), func(m state.ServerID) bool { return m == member })
		if rp.term.SpreadOf(rest).Keeps(v.Placement) {
			return member
		}
	}
	return v.Members[len(v.Members)-1]
}

// noSpaceForCopy says that no disk can take a copy of a volume, or no disk of the named server.
func (rp *Controller) noSpaceForCopy(bytes uint64, on string) error {
	where := "any volume server that may hold it"
	if on != "" {
		where = rp.term.AddressOf(state.ServerID(on))
	}
	return fmt.Errorf("%w on %s: a copy needs %s in addition to the minimum free space: free some space there or add a volume server", node.ErrNoSpace, where, node.Megabytes(bytes))
}

// TakeBack has the primary of a volume that lacks a member bring an existing orphan replica up to date. A new copy that is being created
// elsewhere is canceled for it. These orphan replicas are not used:
//   - a copy whose server has been silent since it was excluded: that server may be dead, and the volume would wait for it
//   - a copy with a later epoch than the record: it knows more than the masters, which have lost their records
//   - a copy with acknowledged records that the volume lacks: the primary would truncate them
func (rp *Controller) TakeBack(v *state.Volume, orphans []topology.Stray) {
	copies := rp.settleStarved(v, term.Fitting(v, orphans))
	if len(v.Members) >= v.Copies() || rp.term.LostEnd(v) || isOlder(rp.term.Tree, v) {
		return
	}
	now := rp.term.Now()
	open := rp.Copies.Of(v.ID)
	copies = slices.DeleteFunc(copies, func(s topology.Stray) bool {
		server := state.ServerID(s.At.Name)
		return s.Silent || term.Newer(&s.Info, v) || open != nil && open.To == server || rp.Copies.Avoids(v.ID, server, now) ||
			rp.term.Tree.Draining(s.At.Name) || rp.Orphans.VerdictOf(v.ID, server) == wire.OrphanAhead
	})
	// A copy on a machine that has its share is better than none, and is moved later. But it does not displace a copy that keeps the rule.
	if machines := rp.term.Tree.Machines(); machines != nil {
		members := rp.term.PlacesOf(v, "")
		apart := slices.DeleteFunc(slices.Clone(copies), func(s topology.Stray) bool { return !machines.Admits(v.Placement, members, s.At) })
		if len(apart) > 0 || open != nil {
			copies = apart
		}
	}
	switch {
	case len(copies) == 0:
	case open == nil:
		to := state.ServerID(term.Best(copies).At.Name)
		if units := rp.unitsOf(v, to); rp.Copies.hasCapacity(units) && !rp.Copies.Busy(v.Primary, units) && !rp.Copies.Busy(to, units) {
			rp.startJob(&Job{ID: v.ID, To: to, Why: ForReturn})
		}
	case open.isMade():
		rp.Copies.cancel(open)
	}
}
