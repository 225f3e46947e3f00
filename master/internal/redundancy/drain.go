package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/shared"
	"weed/master/state"
)

// Drains marks servers as leaving. The marks are in the records, so a new leader continues.
type Drains struct {
	c     *Controller
	share shared.Round // of Node.LastDrain

	changing  sync.Mutex       // held during a check, and while marks are recorded
	asked     bool             // the other masters were asked for the last order; guarded by changing
	following sync.Mutex       // guards marked
	marked    []state.ServerID // in the topology

	// Controller.mu guards these.
	recording []state.ServerID // count as marked already, so that no piece moves between the disks of a machine that leaves
	paused    map[state.ServerID]bool
	whyPaused string
}

// Begin begins to empty some servers. With dry it only checks. The error is ErrNoSpace or ErrRefused unless all their pieces fit elsewhere.
func (d *Drains) Begin(names []state.ServerID, dry bool) error {
	d.changing.Lock()
	defer d.changing.Unlock()
	if err := d.complete(); err != nil {
		return err
	}
	marked := d.c.term.Machine.View().Draining()
	names = slices.DeleteFunc(slices.Clone(names), func(name state.ServerID) bool { return !dry && slices.Contains(marked, name) })
	if _, err := d.check(names, false); err != nil || dry {
		return err
	}
	return d.change(names, true)
}

// End cancels the drains of some servers. Pieces that were moved stay where they are.
func (d *Drains) End(names ...state.ServerID) error {
	d.changing.Lock()
	defer d.changing.Unlock()
	if err := d.complete(); err != nil {
		return err
	}
	return d.change(names, false)
}

// change records some marks. The other masters get an order for several marks first, so any leader can complete it.
func (d *Drains) change(names []state.ServerID, on bool) error {
	if len(names) < 2 {
		return d.record(names, on)
	}
	d.announce(names, on)
	return d.carryOut(names, on)
}

func (d *Drains) announce(names []state.ServerID, on bool) {
	t := d.c.term
	last, _ := t.LastDrain.Get(0)
	t.LastDrain.Put(node.DrainOrder{Servers: names, On: on, Revision: t.RevisionAfter(last.Revision)})
	_ = t.LastDrain.Save() // it has logged the failure, and a bad disk must not prevent a drain
	d.share(t.Ctx)
}

func (d *Drains) carryOut(names []state.ServerID, on bool) error {
	if err := d.record(names, on); err != nil {
		return err
	}
	d.announce(nil, false)
	return nil
}

// complete records the rest of an order that was interrupted, also under another leader.
func (d *Drains) complete() error {
	t := d.c.term
	// Another master may know of an order, or may know that this order is complete.
	if order, _ := t.LastDrain.Get(0); !d.asked || len(order.Servers) > 0 {
		d.share(t.Ctx)
		d.asked = true
	}
	if order, _ := t.LastDrain.Get(0); len(order.Servers) > 0 {
		return d.carryOut(order.Servers, order.On)
	}
	return nil
}

func (d *Drains) set(change func()) {
	d.c.mu.Lock()
	defer d.c.mu.Unlock()
	change()
}

func (d *Drains) record(names []state.ServerID, on bool) error {
	if on {
		d.set(func() { d.recording = names })
		defer d.set(func() { d.recording = nil })
	}
	defer d.follow()
	for _, name := range names {
		_, err := node.Propose(d.c.term.Ctx, d.c.term.Store, state.SetDraining(name, on))
		if err != nil && !errors.Is(err, state.ErrNoServer) { // a server whose record was removed meanwhile holds nothing
			return fmt.Errorf("record whether server %s is to be drained: %w", d.c.term.AddressOf(name), err)
		}
	}
	return nil
}

// follow gives the topology the marks on record.
func (d *Drains) follow() {
	d.following.Lock()
	defer d.following.Unlock()
	t, wanted := d.c.term, d.c.term.Machine.View().Draining()
	for _, name := range slices.Concat(d.marked, wanted) {
		if on := slices.Contains(wanted, name); on != slices.Contains(d.marked, name) {
			t.Tree.Drain(string(name), on)
			t.Log.Info("the drain of a server has begun or ended", "server", t.AddressOf(name), "draining", on)
		}
	}
	d.marked = wanted
}

// held returns the volumes with a member or a recorded shard on some servers.
func held(view *state.View, names []state.ServerID) keys {
	ids := keys{}
	for _, name := range names {
		view.VolumesOn(name)(ids.add)
		view.ShardsOn(name)(ids.add)
	}
	return ids
}

// check rehearses the drain of some servers, together with the repairs and the drains that run.
func (d *Drains) check(names []state.ServerID, begun bool) (failed map[state.ServerID]bool, _ error) {
	c, view := d.c, d.c.term.Machine.View()
	if len(held(view, names)) == 0 && !slices.ContainsFunc(names, func(name state.ServerID) bool { return view.ColumnCountOn(name) > 0 }) {
		return nil, nil
	}
	servers, ids := c.look().Rehearse(), held(view, slices.Concat(names, view.Draining()))
	for _, name := range names {
		servers.Server(name).Draining, servers.Server(name).Paused = true, false
	}
	c.eachUnit(func(u *unit) {
		if u.outlook.Left(wire.WorkRepair).Kind != "" {
			ids.put(volumeKey(u.id), true)
		}
	})
	var units []*plan.Facts
	for _, k := range slices.SortedFunc(maps.Keys(ids), key.compare) {
		if f, served := c.forRehearsal(servers, k.id); served {
			units = append(units, f)
		}
	}
	return servers.CheckDrain(units, c.Sets.forRehearsal(servers), c.everything(servers), begun)
}

var drainPaused = outage.Kind{Began: "the drain is paused", Over: "the drain is no longer paused"}

// review pauses the drains for as long as they would be refused. Otherwise they would fill the other disks, and stop all writes.
func (d *Drains) review() {
	d.share(d.c.term.Ctx)
	d.changing.Lock()
	defer d.changing.Unlock()
	d.asked = true
	_ = d.complete() // Raft reports its own trouble, and the next review tries again
	if t := d.c.term; !t.Warming() {
		failed, err := d.check(t.Machine.View().Draining(), true)
		t.Troubles.Note(&drainPaused, nil, err)
		d.set(func() {
			d.paused, d.whyPaused = failed, "it is paused until it can finish: "+strings.TrimPrefix(fmt.Sprint(err), node.ErrRefused.Error()+": ")+
				". To use its disks meanwhile, repeat the drain's command with -undo"
		})
	}
}

// pauseOf says why the drain of one of some servers is paused, or "". It needs Controller.mu.
func (d *Drains) pauseOf(names []state.ServerID) string {
	if slices.ContainsFunc(names, func(name state.ServerID) bool { return d.paused[name] }) {
		return d.whyPaused
	}
	return ""
}

// DrainReport is the progress of a drain.
type DrainReport struct {
	Server     string               `json:"server"`
	Draining   bool                 `json:"draining"`
	Left       int                  `json:"left"`   // volumes of which it has a copy or a shard
	Strays     int                  `json:"strays"` // orphan replicas, which are not moved
	Moving     []Progress           `json:"moving"`
	Stuck      []client.StuckVolume `json:"stuck"` // the first few volumes that can't leave now
	Dissolving wire.Dissolving      `json:"dissolving,omitzero"`
	// The caller of Report adds these. See client.Drain.
	Seat    wire.SeatState `json:"seat,omitempty"`
	Masters []string       `json:"masters,omitempty"`
}

// Report returns the progress of the drain of some servers.
func (d *Drains) Report(names []state.ServerID) DrainReport {
	c, t, view := d.c, d.c.term, d.c.term.Machine.View()
	r := DrainReport{Server: strings.Join(t.AddressesOf(names), ", "), Draining: true, Moving: []Progress{}, Stuck: []client.StuckVolume{}}
	left := held(view, names)
	for _, name := range names {
		r.Draining = r.Draining && t.Tree.Draining(string(name))
		for _, s := range c.inventory.on(name) { // a member may still read from the old place
			if v, ok := view.Volume(blob.VolumeID(s.ID)); ok && v.Coding().Code.ID == s.Code && t.Tree.Serves(string(name)) {
				left.add(v)
			}
		}
	}
	for _, o := range t.Tree.Strays(0) {
		switch _, lacks := t.Records.LackingSince(blob.VolumeID(o.Info.ID)); {
		case !slices.Contains(names, state.ServerID(o.At.Name)):
		case lacks: // the volume may need this copy until it is repaired
			left[volumeKey(blob.VolumeID(o.Info.ID))] = true
		default:
			r.Strays++
		}
	}
	r.Dissolving = c.Sets.addHeld(names, left)
	var queued []Progress
	c.eachUnit(func(u *unit) {
		why := cmp.Or(d.pauseOf(names), u.stuck(wire.WorkDrain, wire.WorkRepair), u.failure[plan.OfShards], u.outlook.Waits)
		if u.isSet && u.outlook.Stage == plan.Stays { // a set that dissolves needs no place for its lost columns
			why = cmp.Or(why, u.outlook.Trouble.Reason)
		} else if u.isSet {
			why = cmp.Or(why, u.stuck(wire.WorkEncoding))
		}
		switch {
		case slices.Contains(names, u.memory.Transfer.From), left[u.key] && u.memory.Transfer.IsOpen():
			r.Moving = append(r.Moving, c.progressOf(u))
		case !left[u.key]:
		case u.doing() != "":
			r.Moving = append(r.Moving, Progress{VolumeID: u.id, From: r.Server, Doing: u.doing(), Bytes: u.bytes})
		case why == "" && u.outlook.Stage != plan.Stays && len(c.turns) > 0: // an encoding may take hours
			queued = []Progress{{VolumeID: u.id, From: r.Server, Doing: waitsForEncoder}}
		case why != "" || u.outlook.Stage != plan.Stays:
			why = cmp.Or(why, "its stripes dissolve, and wait until other volumes are encoded or repaired: erasure.status shows those")
			r.Stuck = append(r.Stuck, client.StuckVolume{VolumeID: uint32(u.id), Reason: why})
		}
	})
	r.Moving = append(r.Moving, queued...)
	slices.SortFunc(r.Stuck, func(a, b client.StuckVolume) int { return cmp.Compare(a.VolumeID, b.VolumeID) })
	r.Left, r.Stuck = len(left), r.Stuck[:min(len(r.Stuck), maxStuck)]
	return r
}
