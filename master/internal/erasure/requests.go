package erasure

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/internal/repair"
	"weed/master/state"
)

// check returns why a volume can't have a policy, or nil. A server that is briefly down is no reason.
func (f *facts) check(p state.Policy) error {
	record := f.volume.Coding()
	if !p.Encodes() || record.Code.ID != 0 && (p.Mode == state.Auto || p.Scheme == record.Code.Scheme) {
		return nil
	}
	wished, v := *f, *f.volume
	record.Wish, v.Erasure, wished.volume = p, &record, &v
	if _, err := wished.choose(); !mayFit(err) {
		return fmt.Errorf("%w: volume %d: %w", node.ErrRefused, v.ID, err)
	}
	return nil
}

// SetWish records an operator's wish for one volume. A wish to encode takes effect at once, however new the volume's blobs are. The error is
// ErrRefused if the volume is empty, or if no scheme fits.
func (c *Controller) SetWish(v *state.Volume, p state.Policy) error {
	c.term.AwaitServers()
	c.askForReports(v.Members) // the operator may have written the first blob a moment ago
	var err error
	for range 3 { // the controller may change the record meanwhile
		f := c.inspect(c.look(), v.ID)
		if f.volume == nil {
			return fmt.Errorf("volume %d %w", v.ID, node.ErrNotFound)
		}
		record := f.volume.Coding()
		if record.Wish == p {
			return nil
		}
		if p.Encodes() && f.all(func(m *member) bool { return m.reported && m.FileCount == 0 }) {
			return fmt.Errorf("%w: volume %d has no blobs to encode", node.ErrRefused, v.ID)
		}
		if err := f.check(p); err != nil {
			return err
		}
		record.Wish = p
		if err = c.write(f.volume.ChangeErasure(record)); !node.IsConflict(err) {
			break
		}
	}
	c.touch(v.ID)
	return err
}

// SetPolicy records the policy of a collection. The error is ErrRefused if a named scheme does not fit one of its volumes. A collection
// without volumes is checked with the placement that new volumes get by default.
func (c *Controller) SetPolicy(collection string, p state.Policy, byDefault blob.Placement) error {
	t := c.term
	if t.Machine.View().Policies()[collection] == p {
		return nil
	}
	t.AwaitServers()
	volumes := slices.DeleteFunc(slices.Collect(t.Machine.View().VolumesIn(collection)), func(v *state.Volume) bool {
		return !node.Served(v) || v.Coding().Wish.Mode != state.Inherit
	})
	if p.Mode == state.Named {
		if err := c.checkCollection(volumes, p, byDefault); err != nil {
			return err
		}
	}
	if err := mastersKnow(t); err != nil {
		return err
	}
	if _, err := node.Propose(t.Ctx, t.Store, state.SetPolicy(collection, p)); err != nil {
		return fmt.Errorf("record the policy of collection %q: %w", collection, err)
	}
	t.Log.Info("a collection has a new policy of erasure coding", "collection", collection, "policy", p.String())
	for _, v := range volumes {
		c.touch(v.ID)
	}
	return nil
}

func (c *Controller) checkCollection(volumes []*state.Volume, p state.Policy, byDefault blob.Placement) error {
	servers := c.look()
	type kind struct {
		placement  blob.Placement
		dataCenter string
	}
	checked := map[kind]bool{}
	for _, v := range volumes {
		if k := (kind{v.Asked(), servers.server(v.Primary).dataCenter}); !checked[k] {
			checked[k] = true
			if f := c.inspect(servers, v.ID); f.volume != nil && f.check(p) != nil {
				return f.check(p)
			}
		}
	}
	if len(volumes) > 0 {
		return nil
	}
	err := errors.New("there is no volume server")
	for _, s := range servers.servers {
		if k := (kind{dataCenter: s.dataCenter}); !checked[k] {
			checked[k] = true
			f := &facts{cluster: servers, volume: &state.Volume{Layout: state.Layout{Placement: byDefault}, Group: state.Group{Primary: s.name}}}
			if _, err = f.place(p.Scheme, false); mayFit(err) {
				return nil
			}
		}
	}
	return fmt.Errorf("%w: %w", node.ErrRefused, err)
}

// Move begins to move a shard to a server, or reports how far that move is. A new leader forgets the move, so the caller repeats it until it
// is done. The error is ErrRefused or ErrBusy.
func (c *Controller) Move(id blob.VolumeID, number int, to state.ServerID) (repair.Progress, error) {
	c.term.AwaitServers()
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.gather(c.survey(), id)
	code, at := f.volume.Coding().Code, f.server(to)
	p := repair.Progress{VolumeID: id, To: at.address}
	switch {
	case code.ID == 0:
		return p, fmt.Errorf("%w: volume %d has no shards", node.ErrRefused, id)
	case number < 0 || number >= len(code.Holders):
		return p, fmt.Errorf("%w: volume %d has the shards 0 to %d", node.ErrRefused, id, len(code.Holders)-1)
	case code.Holders[number] == to:
		p.Done = !slices.ContainsFunc(f.shards, func(s shard) bool { return s.Code == code.ID && s.Number == number && s.on != to })
		p.Doing = "deleting the shard at its old place"
		return p, nil
	case f.memory.move != nil && *f.memory.move != move{number, to} && f.movedTo(&code, f.memory.move.number) != nil:
		return p, fmt.Errorf("another shard of volume %d %w: try again later", id, node.ErrBusy)
	case at.presence != unknown && !f.mayTake(&code, number, at):
		c.workOf(id).memory.move = nil
		return p, fmt.Errorf("%w: %s can't take shard %d of volume %d. It must be up, upgraded and not being drained, have free space and no "+
			"other shard of the volume, and keep the limits for machines, racks and data centers", node.ErrRefused, at.address, number, id)
	}
	w := c.workOf(id)
	if w.memory.move == nil && w.failure != "" && slices.Contains(w.memory.avoid, to) {
		failure := w.failure
		w.failure = ""
		return p, fmt.Errorf("%w: volume %d: %s", node.ErrRefused, id, failure)
	}
	w.memory.move = &move{number, to}
	c.touch(id)
	p.From, p.Doing, p.Bytes, p.Of = f.server(code.Holders[number]).address, cmp.Or(w.doing, w.outlook.waits, "the move begins"), w.bytes, int64(f.shardBytes(&code))
	return p, nil
}

// ChangeReplication is repair.Changes.Request for volumes that may be coded. The error is ErrRefused if the shards or the members of a coded
// volume would survive fewer losses than they must.
func (c *Controller) ChangeReplication(volumes []*state.Volume, p blob.Placement, dry bool) (client.CopiesPlan, error) {
	servers := c.look()
	for _, v := range volumes {
		record := v.Coding()
		if code := &record.Code; !(record.Raised && record.Before == p) && code.ID != 0 &&
			(p.Copies() <= code.Scheme.Parity || servers.excessUnder(p, code.Scheme, code.Holders) > 0) {
			return client.CopiesPlan{}, fmt.Errorf("%w: volume %d is erasure-coded, and its shards of %s don't match the replication %s. Turn it back "+
				"into copies first with erasure.set, or name other volumes. Nothing was changed", node.ErrRefused, v.ID, code.Scheme, p)
		}
	}
	return c.Replicate(volumes, p, dry)
}

// Replicate is ChangeReplication that also takes volumes whose shards survive less than the new placement. Those are encoded again.
func (c *Controller) Replicate(volumes []*state.Volume, p blob.Placement, dry bool) (client.CopiesPlan, error) {
	var others, raised []*state.Volume
	unchanged := 0
	for _, v := range volumes {
		switch record := v.Coding(); {
		case record.Raised && record.Before == p:
			unchanged++
			continue
		case record.Raised && v.Wanted() == p:
			raised = append(raised, v)
		}
		others = append(others, v)
	}
	plan, err := c.repair.Changes.Request(others, p, dry)
	plan.Unchanged += unchanged
	for _, v := range raised { // these have the placement already, and now keep it on the way back
		if record := v.Coding(); err == nil && !dry {
			record.Raised, record.Before = false, blob.Placement{}
			err = c.write(v.ChangeErasure(record))
		}
	}
	return plan, err
}

// maxStuck bounds the volumes that AddShards names.
const maxStuck = 20

// AddShards adds the shards of a server to the report of its drain.
func (c *Controller) AddShards(name state.ServerID, r *repair.DrainReport) {
	view := c.term.Machine.View()
	held := map[blob.VolumeID]bool{}
	for v := range view.ShardsOn(name) {
		held[v.ID] = true
	}
	if c.term.Tree.Serves(string(name)) {
		for _, s := range c.inventory.on(name) { // a member may still read from the old place
			if v, ok := view.Volume(blob.VolumeID(s.ID)); ok && v.Coding().Code.ID == s.Code {
				held[v.ID] = true
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(held)) {
		if v, _ := view.Volume(id); !slices.Contains(v.Members, name) {
			r.Left++
		}
		switch w := c.volumes[id]; {
		case w == nil:
		case w.doing != "":
			r.Moving = append(r.Moving, repair.Progress{VolumeID: id, From: r.Server, Doing: w.doing, Bytes: w.bytes})
		case w.failure+w.outlook.waits != "" && len(r.Stuck) < maxStuck:
			r.Stuck = append(r.Stuck, repair.StuckVolume{VolumeID: id, Reason: cmp.Or(w.failure, w.outlook.waits)})
		}
	}
}
