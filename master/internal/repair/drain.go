package repair

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// drains are the servers that are being emptied. They follow the records, so a new leader continues the drains.
type drains struct {
	changing sync.Mutex // held while a drain is started or ended

	mu      sync.Mutex
	servers map[state.ServerID]map[blob.VolumeID]error // why volumes can't be moved now
}

func (d *drains) set(server state.ServerID, on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.servers == nil {
		d.servers = map[state.ServerID]map[blob.VolumeID]error{}
	}
	if !on {
		delete(d.servers, server)
	} else if d.servers[server] == nil {
		d.servers[server] = map[blob.VolumeID]error{}
	}
}

// all returns the servers in order.
func (d *drains) all() (servers []state.ServerID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for server := range d.servers {
		servers = append(servers, server)
	}
	slices.Sort(servers)
	return servers
}

func (d *drains) note(server state.ServerID, id blob.VolumeID, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	stuck := d.servers[server]
	if err == nil {
		delete(stuck, id)
	} else if stuck != nil {
		stuck[id] = err
	}
}

// stuck returns why volumes of a server can't be moved.
func (d *drains) stuck(server state.ServerID, id blob.VolumeID) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.servers[server][id]
}

// startDrains begins to move volumes off the draining servers, as many as the replication capacity allows.
func (rp *Controller) startDrains() {
	for _, server := range rp.drains.all() {
		for v := range rp.term.Machine.View().VolumesOn(server) {
			if !rp.Copies.hasCapacity(CopyUnits) {
				return
			}
			if !node.Served(v) || rp.Copies.Of(v.ID) != nil || rp.Copies.Busy(v.Primary, CopyUnits) {
				continue
			}
			plan, err := rp.reserveMove(v, server, true)
			rp.drains.note(server, v.ID, err)
			if err == nil {
				rp.startJob(&Job{ID: v.ID, To: state.ServerID(plan.Servers[0].Name), from: server, Why: forDrain, plan: plan})
			}
		}
	}
}

// reserveMove is reserveCopy for a volume that must leave a server. It prefers a server that already has an orphan replica, such as a copy
// that the previous leader began.
func (rp *Controller) reserveMove(v *state.Volume, from state.ServerID, bounded bool) (*topology.Reservation, error) {
	now := rp.term.Now()
	copies := slices.DeleteFunc(term.Fitting(v, rp.term.Tree.Strays(v.ID)), func(s topology.Stray) bool {
		server := state.ServerID(s.At.Name)
		return term.Newer(&s.Info, v) || slices.Contains(v.Members, server) || rp.Copies.Avoids(v.ID, server, now) ||
			bounded && rp.Copies.Busy(server, CopyUnits)
	})
	if len(copies) > 0 {
		plan, err := rp.term.Tree.ReserveCopy(node.GroupOf(v).Key, rp.term.PlacesOf(v, from), 0, func(server string) bool {
			return !slices.ContainsFunc(copies, func(s topology.Stray) bool { return s.At.Name == server })
		})
		if err == nil {
			return plan, nil
		}
	}
	return rp.reserveCopy(v, from, bounded, "")
}

// Drain begins to empty a server. It fails with ErrNoSpace unless all its volumes fit elsewhere.
func (rp *Controller) Drain(server state.ServerID) error {
	rp.drains.changing.Lock()
	defer rp.drains.changing.Unlock()
	if rp.term.Tree.Draining(string(server)) {
		return nil
	}
	rp.term.Tree.Drain(string(server), true)
	err := rp.checkSpace(server)
	if err == nil {
		err = rp.recordDrain(server, true)
	}
	if err != nil {
		rp.term.Tree.Drain(string(server), false)
	}
	rp.followDrains()
	return err
}

// EndDrain cancels the drain of a server. Volumes that were moved stay where they are.
func (rp *Controller) EndDrain(server state.ServerID) error {
	rp.drains.changing.Lock()
	defer rp.drains.changing.Unlock()
	err := rp.recordDrain(server, false)
	rp.followDrains()
	return err
}

func (rp *Controller) recordDrain(server state.ServerID, on bool) error {
	if _, err := node.Propose(rp.term.Ctx, rp.term.Store, state.SetDraining(server, on)); err != nil {
		return fmt.Errorf("record whether server %s is to be drained: %w", rp.term.AddressOf(server), err)
	}
	return nil
}

// SyncDrains starts and ends drains so that they match the records.
func (rp *Controller) SyncDrains() {
	rp.drains.changing.Lock()
	defer rp.drains.changing.Unlock()
	rp.followDrains()
}

// followDrains is SyncDrains for a caller that holds rp.drains.changing.
func (rp *Controller) followDrains() {
	view := rp.term.Machine.View()
	wanted, known := view.Draining(), rp.drains.all()
	for _, server := range wanted {
		if _, is := slices.BinarySearch(known, server); !is {
			rp.term.Tree.Drain(string(server), true)
			rp.drains.set(server, true)
			rp.term.Log.Info("a server is being drained", "server", rp.term.AddressOf(server), "volumes", view.VolumeCountOn(server))
			async.Kick(rp.Copies.Due)
		}
	}
	for _, server := range known {
		if _, is := slices.BinarySearch(wanted, server); is {
			continue
		}
		rp.drains.set(server, false)
		rp.term.Tree.Drain(string(server), false)
		for _, c := range rp.Copies.All() {
			if c.Why == forDrain && c.from == server {
				rp.Copies.cancel(c)
			}
		}
		rp.term.Log.Info("a server is no longer being drained", "server", rp.term.AddressOf(server))
	}
}

// checkSpace checks that all volumes of a server fit elsewhere.
func (rp *Controller) checkSpace(server state.ServerID) error {
	var plans []*topology.Reservation
	defer func() {
		for _, plan := range plans {
			rp.term.Tree.Release(plan)
		}
	}()
	var homeless *state.Volume
	n, all := 0, 0
	for v := range rp.term.Machine.View().VolumesOn(server) {
		if !node.Served(v) {
			continue
		}
		all++
		plan, err := rp.reserveMove(v, server, false)
		if err == nil {
			plans = append(plans, plan)
			continue
		}
		if n++; homeless == nil {
			homeless = v
		}
	}
	if homeless == nil {
		return nil
	}
	return fmt.Errorf("%w for %d of the %d volumes on %s, such as volume %d of replication %s: %s", node.ErrNoSpace, n, all, rp.term.AddressOf(server),
		homeless.ID, homeless.Placement, cmp.Or(rp.term.MachineHint(homeless.Placement, rp.term.PlacesOf(homeless, server)), "add servers or slots"))
}

// DrainReport is the progress of a drain.
type DrainReport struct {
	Server   string        `json:"server"`
	Draining bool          `json:"draining"`
	Left     int           `json:"left"`   // volumes of which it has a copy or a shard
	Strays   int           `json:"strays"` // orphan replicas, which are not moved
	Moving   []Progress    `json:"moving"`
	Stuck    []StuckVolume `json:"stuck"` // the first few volumes that fit nowhere now
}

// StuckVolume is a volume that can't leave a server now.
type StuckVolume struct {
	VolumeID blob.VolumeID `json:"volumeId"`
	Reason   string        `json:"reason"`
}

// maxStuck bounds the volumes that a report names.
const maxStuck = 20

// DrainReport returns the progress of a server's drain.
func (rp *Controller) DrainReport(server state.ServerID) DrainReport {
	view := rp.term.Machine.View()
	r := DrainReport{Server: rp.term.AddressOf(server), Draining: rp.term.Tree.Draining(string(server)), Left: view.VolumeCountOn(server),
		Moving: []Progress{}, Stuck: []StuckVolume{}}
	moving := map[blob.VolumeID]bool{}
	for _, c := range rp.Copies.All() {
		if c.from == server {
			r.Moving = append(r.Moving, c.Progress())
			moving[c.ID] = true
		}
	}
	for v := range view.VolumesOn(server) {
		if err := rp.drains.stuck(server, v.ID); err != nil && !moving[v.ID] && len(r.Stuck) < maxStuck {
			r.Stuck = append(r.Stuck, StuckVolume{v.ID, err.Error()})
		}
	}
	for _, s := range rp.term.Tree.Strays(0) {
		if s.At.Name == string(server) {
			r.Strays++
		}
	}
	return r
}
