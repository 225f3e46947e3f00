package allocate

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/raftstore"
	"weed/topology"
)

// growthKey names a growth. Requests for volumes of the same kind at the same place share one growth.
type growthKey struct {
	layout topology.LayoutKey
	pref   topology.Preference
}

// pickTries is how often a request picks again after volumes were created for it.
const pickTries = 3

// maxCreated bounds the volume records that one proposal creates.
const maxCreated = 1024

// growTries is how often new volumes are proposed while the outcome is unknown.
const growTries = 3

// pickGrown creates volumes for a wish that found none, or waits for a caller that creates them, and picks again.
// The wish must outlive the request.
func (al *Controller) pickGrown(w Wish) (*topology.Target, error) {
	if err := blob.CheckCollection(w.Key.Collection); err != nil {
		return nil, err
	}
	for range pickTries {
		growth := al.Growths.Start(growthKey{w.Key, w.Pref}, func() error { return al.growIfNeeded(w) })
		if err := growth.Wait(al.term.Ctx); err != nil {
			return nil, err
		}
		if target, err := al.term.Tree.Pick(w.Key, w.Pref); err == nil {
			return target, nil
		}
	}
	return nil, topology.ErrNoWritable
}

// growIfNeeded creates volumes unless some have appeared meanwhile. Early in a term it waits for as many servers to report
// as the placement needs. It also waits briefly for suspect servers: they may only be busy.
func (al *Controller) growIfNeeded(w Wish) error {
	al.recovery.AwaitFirstReports() // these reports may bring volumes
	suspectEnd := al.term.Clock.Now().Add(suspectWait)
	for {
		heard := al.term.News.Wait()
		if _, err := al.term.Tree.Pick(w.Key, w.Pref); err == nil || al.awaitSync(w) {
			return nil
		}
		now, until := al.term.Clock.Now(), al.term.WarmUpEnd
		if !now.Before(until) && al.suspects.some.Load() {
			until = suspectEnd
		}
		expected := now.Before(until)
		if _, err := al.growOnce(w); err == nil || !expected || !lacksServers(err) {
			return al.Explain(err, w.Key.Placement, w.Pref)
		}
		if al.term.Clock.Wait(al.term.Ctx, until, heard) == async.Canceled {
			return al.term.Ctx.Err()
		}
	}
}

// lacksServers reports whether a growth failed for lack of servers, or of free space on them.
func lacksServers(err error) bool {
	return lacksSlots(err) || errors.Is(err, topology.ErrUnknownDataCenter) || errors.Is(err, topology.ErrUnknownRack) ||
		errors.Is(err, topology.ErrUnknownNode)
}

var (
	noGrowth   = outage.Kind{Began: "volumes are nearly full and no more can be created"}
	halfGrowth = outage.Kind{Began: "could not create all volumes", Over: "all volumes can be created again", Level: slog.LevelError}
)

// GrowAhead creates volumes of a layout in the background, because the layout's volumes are nearly full.
func (al *Controller) GrowAhead(key topology.LayoutKey) {
	al.Growths.Start(growthKey{layout: key}, func() error {
		made, err := al.Grow(key, topology.Preference{}, 0)
		if al.term.Ctx.Err() == nil {
			al.term.Troubles.Note(&noGrowth, key, err, "layout", key.String())
		}
		if err == nil {
			al.term.Log.Info("created volumes in advance", "layout", key.String(), "volumes", made)
		}
		return err
	})
}

// Grow creates count volumes, or the default number if count is 0. It returns how many it created, which is at least one. Otherwise it
// returns ErrOrder, or an error of topology.Reserve or of Raft.
func (al *Controller) Grow(key topology.LayoutKey, pref topology.Preference, count int) (made int, err error) {
	al.recovery.AwaitFirstReports()
	if pref.IsZero() && count == 0 { // first, so that every disk is either among the choices or welcomed
		defer al.recent.note(key, al.term.Now())()
	}
	defer al.running.begin()()
	plans, err := al.reserve(key, pref, count)
	if err != nil {
		return 0, err
	}
	defer func() {
		for _, plan := range plans {
			al.term.Tree.Release(plan)
		}
	}()
	var ids []blob.VolumeID
	for some := range slices.Chunk(plans, maxCreated) {
		r, err := al.createRecords(key, pref, some)
		if err != nil && len(ids) == 0 {
			return 0, fmt.Errorf("create %d volumes: %w", len(some), err)
		} else if err != nil {
			al.term.Troubles.Note(&halfGrowth, key, err, "layout", key.String(), "planned", len(plans))
			break
		}
		for i := range r.Len() {
			ids = append(ids, r.First+blob.VolumeID(i))
			al.assignments.noteCreated(r.First + blob.VolumeID(i))
		}
	}
	al.assignments.prune(al.term.Now(), func(id blob.VolumeID) bool {
		_, exists := al.term.Machine.Volume(id)
		return exists
	})
	errs := make([]error, len(ids))
	async.Each(al.term.Clock, len(ids), func(i int) { errs[i] = al.makeVolume(plans[i], ids[i]) })
	for _, err := range errs {
		if err == nil {
			made++
		}
	}
	al.term.Metrics.Grown.Add(float64(made))
	failed := errors.Join(errs...)
	if failed != nil || made == len(plans) {
		al.term.Troubles.Note(&halfGrowth, key, failed, "layout", key.String(), "made", made, "planned", len(plans))
	}
	if failed != nil && made == 0 {
		return 0, fmt.Errorf("%w: %w", node.ErrOrder, failed)
	}
	return made, nil
}

// reserve chooses the servers of new volumes. It skips the servers that are being repaired, and those on which a volume may not have the
// space to become full, unless only those are left. It never takes the space of a repair. An operator who names a number gets all slots.
func (al *Controller) reserve(key topology.LayoutKey, pref topology.Preference, count int) ([]*topology.Reservation, error) {
	if count != 0 {
		return al.term.Tree.Reserve(key, pref, count)
	}
	var tight, owed []string
	claims := al.term.Ledger.Sum()
	al.term.Tree.WalkServers(func(s topology.ServerStatus) {
		if claim := claims[s.Name]; s.Free > 0 && (claim.Owed > 0 || al.term.FreeOf(s.Disks).With(claim).Tight()) {
			tight = append(tight, s.Name)
		}
		if al.isKeptForRepair(&s, claims) {
			owed = append(owed, s.Name)
		}
	})
	plans, err := al.term.Tree.ReserveWithout(tight, key, pref, 0)
	if err != nil && len(owed) < len(tight) {
		return al.term.Tree.ReserveWithout(owed, key, pref, 0)
	}
	return plans, err
}

// isKeptForRepair reports whether a server has free slots, but needs their space for lost pieces.
func (al *Controller) isKeptForRepair(s *topology.ServerStatus, claims space.Claims) bool {
	return s.Free > 0 && claims[s.Name].Owed > 0 && al.term.FreeOf(s.Disks).With(claims[s.Name]).Tight()
}

// createRecords creates the records of planned volumes in the state Creating, and claims these volumes.
func (al *Controller) createRecords(key topology.LayoutKey, pref topology.Preference, plans []*topology.Reservation) (ids state.VolumeIDRange, err error) {
	if err := al.recovery.StayClear(); err != nil {
		return ids, err
	}
	groups := make([]state.Group, len(plans))
	leads := al.countPrimaries(plans)
	for i, plan := range plans {
		primary := plan.Servers[0]
		for _, at := range plan.Servers[1:] {
			if pref.IsZero() && leads[at.Name] < leads[primary.Name] {
				primary = at
			}
		}
		leads[primary.Name]++
		groups[i].Primary = state.ServerID(primary.Name)
		for _, at := range plan.Servers {
			groups[i].Members = append(groups[i].Members, state.ServerID(at.Name))
		}
	}
	var token state.Token
	_, _ = rand.Read(token[:]) // never fails: it ends the process instead
	layout := state.Layout{Collection: key.Collection, Placement: key.Placement, TTL: key.TTL, DiskVersion: node.DiskVersion}
	opened := al.cleanup.Claims.Open()
	ids = state.VolumeIDRange{First: 1, Last: 0} // none
	defer func() { opened(ids) }()
	for range growTries {
		made, err := node.Propose(al.term.Ctx, al.term.Store, state.CreateVolumes(token, layout, groups))
		if err == nil {
			ids = made
			for i := range ids.Len() {
				al.term.Records.Sync(ids.First + blob.VolumeID(i))
			}
			return ids, nil
		}
		if !errors.Is(err, raftstore.ErrOutcomeUnknown) || al.term.Ctx.Err() != nil {
			return ids, err
		}
	}
	return ids, raftstore.ErrOutcomeUnknown // if there are records after all, SettleOrphans finds them
}

// countPrimaries counts, for each server in plans, the volumes that have that server as their primary.
func (al *Controller) countPrimaries(plans []*topology.Reservation) map[string]int {
	leads := map[string]int{}
	view := al.term.Machine.View()
	for _, plan := range plans {
		for _, at := range plan.Servers {
			if _, counted := leads[at.Name]; !counted && len(plan.Servers) > 1 {
				leads[at.Name] = al.primariesOn(view, state.ServerID(at.Name))
			}
		}
	}
	return leads
}

func (al *Controller) primariesOn(view *state.View, server state.ServerID) (n int) {
	for v := range view.VolumesOn(server) {
		if v.Primary == server {
			n++
		}
	}
	return n
}

// makeVolume tells every server of a plan to create its copy, and then makes the volume writable. If a server fails, the volume is deleted.
func (al *Controller) makeVolume(plan *topology.Reservation, id blob.VolumeID) error {
	err := al.orderCopies(plan, id)
	v, ok := al.term.Machine.Volume(id)
	if !ok || v.State != state.Creating { // its collection is being deleted, or another leader has decided
		al.cleanup.Claims.Drop(id)
		async.Kick(al.term.DeletionsDue)
		return errors.Join(err, fmt.Errorf("volume %d was abandoned meanwhile", id))
	}
	to := state.Writable
	if err != nil {
		to = state.Deleting
	}
	failed := al.term.Records.SetState(v, to)
	al.cleanup.Claims.Drop(id)
	if err == nil || failed != nil {
		return errors.Join(err, failed)
	}
	if left := al.cleanup.DeleteVolume(id); left != nil {
		al.term.Log.Warn("copies of a volume that could not be created are deleted later", "volume", uint32(id), "err", left)
	}
	return fmt.Errorf("volume %d: %w", id, err)
}

// orderCopies tells every server of a plan to create its copy. A copy that a heartbeat has reported counts as
// created, even if the response was lost.
func (al *Controller) orderCopies(plan *topology.Reservation, id blob.VolumeID) error {
	order := wire.CreateVolume{ID: uint32(id), Collection: plan.Key.Collection,
		Replication: plan.Key.Placement.String(), TTL: plan.Key.TTL.String()}
	if v, ok := al.term.Machine.Volume(id); ok {
		order.Config = node.ConfigOf(v)
	}
	infos := make([]wire.VolumeInfo, len(plan.Servers))
	errs := make([]error, len(plan.Servers))
	async.Each(al.term.Clock, len(plan.Servers), func(i int) {
		server := plan.Servers[i]
		errs[i] = al.term.CreateCopy(server.Name, order, &infos[i])
		if errs[i] == nil && infos[i].ID != uint32(id) {
			errs[i] = fmt.Errorf("%s created volume %d instead of %d", server.URL, infos[i].ID, id)
		}
		if errs[i] != nil {
			al.reaches.doubt(server.Name)
		}
		var refused *client.StatusError
		if errors.As(errs[i], &refused) {
			al.cleanup.Gone.Add(id, state.ServerID(server.Name)) // a volume with this id on that server is not ours
		} else if errs[i] != nil && al.term.Tree.Presence(id, server.Name).Holds {
			errs[i], infos[i] = nil, emptyCopy(plan, id) // what the lost response would have said
		}
	})
	failed := errors.Join(errs...)
	if failed == nil {
		al.term.Tree.Settle(al.term.Now(), plan, infos)
	}
	return failed
}

// emptyCopy returns what a server reports for a copy that it has just created.
func emptyCopy(plan *topology.Reservation, id blob.VolumeID) wire.VolumeInfo {
	p := plan.Key.Placement
	return wire.VolumeInfo{ID: uint32(id), Collection: plan.Key.Collection, TTL: plan.Key.TTL.String(), Version: node.DiskVersion,
		ReplicaPlacement: wire.ReplicaPlacement{
			DiffDataCenterCount: int(p.DataCenters), DiffRackCount: int(p.Racks), SameRackCount: int(p.Servers),
		}}
}
