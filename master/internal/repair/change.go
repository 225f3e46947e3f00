package repair

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// Changes brings volumes to the placement that their records ask for. A volume goes through these steps:
//
//  1. Copies are added until some members hold the wanted placement. The old placement is still in force, so puts go on.
//  2. The record switches to the wanted placement, in a new epoch.
//  3. Each member writes the placement into its superblock.
//  4. Members that are not needed are left out, and their copies are deleted.
//  5. The record says that the change is finished.
//
// Each round finds the next step from the record and the heartbeats, so another leader can take over at any point.
type Changes struct {
	rp      *Controller
	term    *term.Term
	due     chan struct{}                           // a send asks for a round at once
	stuck   atomic.Pointer[map[blob.VolumeID]error] // why volumes did not advance in the last round
	foreign sync.Map                                // the term.CopyKey of each orphan replica that is known to be no partial copy
}

// round is what one pass over the changing volumes has decided.
type round struct {
	steps  []state.PlacementStep
	orders []order
	stuck  map[blob.VolumeID]error
}

// order is a command to a volume server.
type order struct {
	volume blob.VolumeID
	send   func() error
}

// maxOrders bounds the commands of one round.
const maxOrders = 1024

var notChanged = outage.Kind{Began: "could not record a new replication of volumes", Over: "new replications are recorded again"}

// touch asks for a round if one of some volumes is changing.
func (ch *Changes) touch(ids iter.Seq[blob.VolumeID]) {
	for id := range ids {
		if v, ok := ch.term.Machine.Volume(id); ok && v.Change.Pending() {
			async.Kick(ch.due)
			return
		}
	}
}

// advance is one round. It also serves finished changes: a server that was away may come back with an outdated copy.
func (ch *Changes) advance() {
	t := ch.term
	if !t.Machine.HasChanges() || t.CatchingUp() {
		return
	}
	r := round{stuck: map[blob.VolumeID]error{}}
	stale := t.Tree.StalePlacements()
	for _, id := range t.Records.Changing() {
		v, ok := t.Machine.Volume(id)
		if !ok || !v.Change.Pending() || ch.rp.IsCopying(id) {
			continue
		}
		if err := ch.decide(v, stale[id], &r); err != nil {
			r.stuck[id] = err
		}
	}
	t.Troubles.Note(&notChanged, nil, t.ChangePlacements(r.steps), "volumes", len(r.steps))
	for id, servers := range t.Tree.StalePlacements() {
		for _, server := range servers {
			r.orders = append(r.orders, order{id, func() error { return ch.tellPlacement(id, server) }})
		}
	}
	for _, s := range t.Tree.Strays(0) {
		if v, ok := t.Machine.Volume(blob.VolumeID(s.Info.ID)); ok && isLeftOver(v, &s) {
			r.orders = append(r.orders, order{v.ID, func() error { return ch.deleteLeftOver(v, s.At.Name) }})
		}
	}
	r.send(t.Clock)
	ch.stuck.Store(&r.stuck)
}

// send sends the orders, and notes those that fail.
func (r *round) send(clock async.Clock) {
	// Orders that fail in every round must not keep the others waiting.
	rand.Shuffle(len(r.orders), func(i, k int) { r.orders[i], r.orders[k] = r.orders[k], r.orders[i] })
	errs := make([]error, min(len(r.orders), maxOrders))
	async.Each(clock, len(errs), func(i int) { errs[i] = r.orders[i].send() })
	for i, err := range errs {
		if err != nil {
			r.stuck[r.orders[i].volume] = err
		}
	}
}

// decide finds the next step of a volume. stale are the members that have not written the placement of the record yet.
func (ch *Changes) decide(v *state.Volume, stale []string, r *round) error {
	for _, member := range v.Members {
		if s, ok := ch.term.Machine.Server(member); !ok || !node.HasReported(s) { // its rack is not known
			return fmt.Errorf("%s has not reported since the masters lost their records", ch.term.LastAddressOf(member))
		}
	}
	wanted := v.Change.Wanted
	keep := ch.keepers(v, wanted)
	if len(keep) < wanted.Copies() {
		return ch.addCopy(v, keep)
	}
	// The primary of this epoch has been active then. To the group a Switch is therefore the same as a request of that primary
	// which arrives late, and no member misses an epoch.
	if waits := ch.rp.notInSync(v, ""); waits != "" {
		if !ch.term.Tree.Serves(string(waits)) {
			return fmt.Errorf("%s does not respond", ch.term.LastAddressOf(waits))
		}
		return nil
	}
	if err := ch.checkKeepers(v, keep); err != nil {
		return err
	}
	step := state.PlacementStep{ID: v.ID, Epoch: v.Epoch, Step: state.Switch, Placement: wanted}
	switch {
	case v.Placement != wanted:
		r.steps = append(r.steps, step)
	case slices.ContainsFunc(keep, func(at topology.Location) bool { return slices.Contains(stale, at.Name) }):
		// Masters without records would find the old placement, so no member goes yet.
	case len(v.Members) > len(keep):
		r.orders = append(r.orders, order{v.ID, func() error { return ch.leaveOneOut(v, keep) }})
	case !ch.hasLeftOvers(v):
		step.Step = state.Finish
		r.steps = append(r.steps, step)
		ch.term.Log.Info("a volume has its new replication", "volume", uint32(v.ID), "replication", wanted.String(), "members", ch.term.AddressesOf(v.Members))
	}
	return nil
}

// keepers returns the members that stay under a placement. The primary stays if it can. Damaged copies and those on servers
// that are being emptied go first.
func (ch *Changes) keepers(v *state.Volume, p blob.Placement) []topology.Location {
	places, machines := ch.term.PlacesOf(v, ""), ch.term.Tree.Machines()
	if p == v.Placement && len(places) == p.Copies() && ch.term.SpreadOf(v.Members).Keeps(p) && len(machines.Excess(p, places)) == 0 {
		return places // they may be further apart than the placement asks for
	}
	damaged := ch.blocked(v, wire.ReadOnlyAnyDamage)
	rank := func(at topology.Location) int {
		switch {
		case slices.Contains(damaged, at.Name):
			return 2
		case ch.term.Tree.Draining(at.Name):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(places, func(a, b topology.Location) int { return cmp.Compare(rank(a), rank(b)) })
	return machines.Keep(p, places)
}

// blocked returns the members whose copies are read-only for a cause.
func (ch *Changes) blocked(v *state.Volume, cause wire.ReadOnlyCauses) (servers []string) {
	ch.term.Tree.BlockedCopies(v.ID, func(at *topology.Location, causes wire.ReadOnlyCauses, _ string) {
		if causes.Has(cause) {
			servers = append(servers, at.Name)
		}
	})
	return servers
}

// checkKeepers returns an error if a copy that stays may lack something that another copy has.
func (ch *Changes) checkKeepers(v *state.Volume, keep []topology.Location) error {
	damaged := ch.blocked(v, wire.ReadOnlyAnyDamage)
	for _, at := range keep {
		if slices.Contains(damaged, at.Name) {
			return fmt.Errorf("the copy on %s is damaged: volume.list shows what to do", at.URL)
		}
	}
	if ch.term.Tree.TroubleOf(v.ID) == topology.Older {
		return errors.New("its copy is older than one that was there before: volume.list shows what to do")
	}
	return nil
}

// addCopy starts a replication job, unless the servers are busy.
func (ch *Changes) addCopy(v *state.Volume, keep []topology.Location) error {
	rp := ch.rp
	switch p := ch.term.Tree.Presence(v.ID, string(v.Primary)); {
	case p.Here && !p.Heard:
		return nil
	case !p.Holds:
		return node.ErrNoPrimary
	case ch.term.LostEnd(v):
		return node.ErrLostEnd
	case slices.Contains(ch.blocked(v, wire.ReadOnlyFiles), string(v.Primary)):
		return errors.New("its files can't be written: volume.list shows what to do")
	case v.DiskVersion != 3: // a new copy has the current version, and can't take other records
		return fmt.Errorf("SeaweedFS wrote it in version %d, which is not copied: upload its blobs again, and give it its former replication", v.DiskVersion)
	case !rp.Copies.hasCapacity(2*CopyUnits) || rp.Copies.Busy(v.Primary, CopyUnits): // capacity for one repair stays free
		return nil
	}
	now := ch.term.Now()
	busy, failed := false, ""
	plan, err := ch.reserve(v, v.Change.Wanted, keep, func(server string) bool {
		if rp.Copies.Avoids(v.ID, state.ServerID(server), now) {
			failed = server
			return true
		}
		is := rp.Copies.Busy(state.ServerID(server), CopyUnits)
		busy = busy || is
		return is
	})
	switch {
	case err == nil:
		rp.startJob(&Job{ID: v.ID, To: state.ServerID(plan.Servers[0].Name), Why: forChange, plan: plan})
		return nil
	case busy || ch.term.Warming():
		return nil
	case failed != "":
		return fmt.Errorf("a copy to %s has failed, and is tried again within %s: see the master's log", ch.term.AddressOf(state.ServerID(failed)), avoidTime)
	}
	return ch.explainNoPlace(err, v, v.Change.Wanted, keep)
}

// reserve keeps a slot for one more copy beside others. It prefers a server with an orphan replica of the volume, such as one
// that an earlier leader has begun to fill.
func (ch *Changes) reserve(v *state.Volume, p blob.Placement, others []topology.Location, avoid func(server string) bool) (*topology.Reservation, error) {
	tree := ch.term.Tree
	key := topology.LayoutKey{Collection: v.Collection, Placement: p, TTL: v.TTL}
	orphans := tree.Strays(v.ID)
	usable := slices.DeleteFunc(term.Fitting(v, orphans), func(s topology.Stray) bool {
		return s.Silent || term.Newer(&s.Info, v) || term.NeverMember(&s.Info) && !ch.isPartialCopy(&s)
	})
	isOn := func(copies []topology.Stray, server string) bool {
		return slices.ContainsFunc(copies, func(s topology.Stray) bool { return s.At.Name == server })
	}
	if len(usable) > 0 {
		plan, err := tree.ReserveCopy(key, others, 0, func(server string) bool { return !isOn(usable, server) || avoid(server) })
		if err == nil {
			return plan, nil
		}
	}
	old := tooOldFor(ch.term.Tree, v)
	return ch.rp.reserve(ch.rp.requestFor(v, key, others, func(server string) bool {
		return slices.Contains(v.Members, state.ServerID(server)) || isOn(orphans, server) || old[server] || avoid(server)
	}))
}

// isPartialCopy reports whether an orphan replica that was never a member has its blobs from a primary. If not, they may be the
// only copies of another store's blobs. Heartbeats do not tell the two apart.
func (ch *Changes) isPartialCopy(s *topology.Stray) bool {
	key := term.CopyKey{Volume: blob.VolumeID(s.Info.ID), Server: state.ServerID(s.At.Name)}
	if _, known := ch.foreign.Load(key); known {
		return false
	}
	ctx, cancel := ch.term.Clock.WithTimeout(ch.term.Ctx, s.At.URL, questionTimeout)
	defer cancel()
	var status wire.ReplicationStatus
	err := ch.term.Client.GetJSON(ctx, s.At.URL, fmt.Sprintf("%s?volumeId=%d", wire.PathReplicationStatus, key.Volume), &status)
	if err == nil && !status.Followed {
		ch.foreign.Store(key, struct{}{})
	}
	return err == nil && status.Followed
}

// tellPlacement has a member write the placement of the record into its superblock.
func (ch *Changes) tellPlacement(id blob.VolumeID, server string) error {
	v, ok := ch.term.Machine.Volume(id)
	if !ok || !node.Served(v) {
		return nil
	}
	command := wire.SetPlacement{Config: *node.ConfigOf(v), Replication: v.Placement.String()}
	err := ch.term.Order(server, wire.PathVolumePlacement, command, nil)
	if err == nil {
		return nil
	}
	address := ch.term.AddressOf(state.ServerID(server))
	if ch.isTooOld(address) {
		return tooOld([]string{address})
	}
	return fmt.Errorf("%s refuses the new replication: %s", address, reasonOf(err))
}

// leaveOneOut has the primary leave out a member that does not stay. A primary that does not stay hands over first.
func (ch *Changes) leaveOneOut(v *state.Volume, keep []topology.Location) error {
	goes := slices.IndexFunc(v.Members, func(member state.ServerID) bool {
		return !slices.ContainsFunc(keep, func(at topology.Location) bool { return at.Name == string(member) })
	})
	command := wire.ChangeCopies{ID: uint32(v.ID), Drop: string(v.Members[goes])}
	if v.Members[goes] == v.Primary {
		command = wire.ChangeCopies{ID: uint32(v.ID), Lead: keep[0].Name}
	}
	if err := ch.term.Order(string(v.Primary), wire.PathVolumeCopies, command, nil); err != nil {
		return fmt.Errorf("the primary %s does not remove %s: %s", ch.term.AddressOf(v.Primary), ch.term.AddressOf(v.Members[goes]), reasonOf(err))
	}
	return nil
}

// isLeftOver reports whether an orphan replica was a member during the change, and was left out before its end. No other
// orphan replica is deleted: it may have blobs of its own.
func isLeftOver(v *state.Volume, s *topology.Stray) bool {
	c, wholeIn := v.Change, s.Info.WholeIn
	return c.Exists() && node.Served(v) && wholeIn >= c.Since && wholeIn < cmp.Or(c.Until, v.Epoch) && !term.Newer(&s.Info, v) &&
		!slices.Contains(v.Members, state.ServerID(s.At.Name)) && len(term.Fitting(v, []topology.Stray{*s})) > 0
}

// hasLeftOvers reports whether a copy is still to be deleted, or has not said yet whether it was a member.
func (ch *Changes) hasLeftOvers(v *state.Volume) bool {
	return slices.ContainsFunc(ch.term.Tree.Strays(v.ID), func(s topology.Stray) bool {
		layout, ok := term.RecordLayout(&s.Info)
		return isLeftOver(v, &s) || ok && v.Matches(layout) && s.Info.CopyEpoch < v.Epoch && s.Info.CopyEpoch >= v.Change.Since
	})
}

// deleteLeftOver deletes a copy that isLeftOver, if the members hold the new placement and have everything.
func (ch *Changes) deleteLeftOver(seen *state.Volume, server string) error {
	if ch.rp.IsCopying(seen.ID) {
		return nil
	}
	defer ch.rp.groups.Veto(seen.ID, state.ServerID(server))()
	v, ok := ch.term.Machine.Volume(seen.ID)
	if !ok || v.Epoch != seen.Epoch || v.Placement != v.Wanted() || ch.rp.notInSync(v, "") != "" {
		return nil
	}
	keep := ch.keepers(v, v.Placement)
	if len(keep) < v.Copies() || ch.checkKeepers(v, keep) != nil {
		return nil
	}
	address := ch.term.AddressOf(state.ServerID(server))
	if err := ch.rp.Orphans.mayReplace(v, state.ServerID(server)); err != nil {
		return fmt.Errorf("the copy on %s stays: %w", address, err)
	}
	if err := ch.term.DeleteCopy(server, v.ID, v.Collection); err != nil {
		return fmt.Errorf("%s does not delete its copy: %s", address, reasonOf(err))
	}
	ch.term.Tree.Forget(v.ID, server)
	ch.term.Log.Info("deleted a copy that the new replication does not need", "volume", uint32(v.ID), "server", address)
	async.Kick(ch.due)
	return nil
}
