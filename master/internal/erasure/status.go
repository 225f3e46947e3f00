package erasure

import (
	"cmp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// maxListed bounds the volumes in one status.
const maxListed = 1000

var conditionNames = [...]string{intact: "intact", unlisted: "unknown", damaged: "damaged", absent: "down", lost: "missing"}

// Status reports the policies, and the volumes from an id on that erasure coding concerns. With only, it reports that volume in any case.
func (c *Controller) Status(from blob.VolumeID, only bool) client.ErasureStatus {
	servers := c.look()
	status := client.ErasureStatus{Default: servers.flag.String(), AfterSeconds: int64(servers.after.Seconds()), Collections: map[string]string{},
		Volumes: []client.ErasureVolume{}}
	for name, p := range servers.policies {
		status.Collections[name] = p.String()
	}
	for v := range c.term.Machine.View().VolumesFrom(from) {
		policy, _ := servers.policyOf(v)
		switch {
		case only && v.ID != from:
			return status
		case len(status.Volumes) == maxListed:
			status.Next = uint32(v.ID)
			return status
		case node.Served(v) && (only || policy.Encodes() || v.Coding().Sealed || v.Coding().Wish.Mode != state.Inherit):
			if one, ok := c.describe(servers, v.ID); ok {
				status.Volumes = append(status.Volumes, one)
			}
		}
	}
	return status
}

func (c *Controller) describe(servers *cluster, id blob.VolumeID) (client.ErasureVolume, bool) {
	c.mu.Lock()
	f := c.gather(servers, id)
	w := *cmp.Or(c.volumes[id], &work{})
	c.mu.Unlock()
	if f.volume == nil {
		return client.ErasureVolume{}, false
	}
	o, record := decide(f), f.volume.Coding()
	policy, recorded := f.policyOf(f.volume)
	code := &record.Code
	changes := recorded && policy.Mode == state.Named && policy.Scheme != code.Scheme && !o.unfit
	one := client.ErasureVolume{VolumeID: uint32(id), Collection: f.volume.Collection, State: client.ErasureCoded, Policy: policy.String(),
		Wish: record.Wish.String(), Replication: f.volume.Asked().String(), Members: c.term.AddressesOf(f.volume.Members),
		Doing: w.doing, Bytes: w.bytes, Failure: w.failure, Reason: o.trouble, Shards: []client.ErasureShard{}}
	switch {
	case w.doing != "":
	case c.blind() && (len(o.steps) > 0 || o.waits != ""):
		one.Waits = "the masters wait for the volume servers to report"
	case len(o.steps) > 0:
		one.Waits = cmp.Or(o.waits, w.outlook.waits)
	default:
		one.Waits = o.waits
	}
	current := 0
	for i := range f.members {
		if m := &f.members[i]; f.current(m) {
			current++
			one.Size = max(one.Size, m.SizeBytes)
		}
	}
	one.Margin = current - 1
	usesCode := f.all(func(m *member) bool { return !m.reported || m.Code == code.ID })
	switch {
	case policy.Mode == state.Copies && record.Sealed:
		one.State = client.ErasureDecoding
	case code.ID != 0 && usesCode && !changes &&
		f.volume.Copies() > code.Scheme.Parity && !f.volume.Change.Pending():
	case record.Sealed:
		one.State = client.ErasureEncoding
	default:
		one.State = client.ErasureCopies
	}
	if f.memory.draft != nil {
		one.Scheme = f.memory.draft.code.Scheme.String()
	}
	if code.ID == 0 {
		return one, true
	}
	if one.Scheme = code.Scheme.String(); usesCode {
		one.Margin = min(one.Margin, o.margin)
	}
	for n, holder := range code.Holders {
		at := f.server(holder)
		s := client.ErasureShard{Number: n, Server: at.address, State: conditionNames[f.condition(code, n)]}
		if holder != "" && at.presence < unknown {
			s.State = conditionNames[absent]
		}
		for _, listed := range f.shards {
			if listed.on == holder && listed.Code == code.ID && listed.Number == n {
				s.Bytes = listed.Bytes
			}
		}
		one.Shards = append(one.Shards, s)
	}
	return one, true
}

// CountCoded returns how many volumes have shards on record.
func (c *Controller) CountCoded() (volumes int) {
	for v := range c.term.Machine.View().Erasures() {
		if node.Served(v) && v.Coding().Code.ID != 0 {
			volumes++
		}
	}
	return volumes
}

// CountLosses returns how many shards are missing or damaged, and how many volumes have too few shards for some of their blobs.
func (c *Controller) CountLosses() (shards, unreadable int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.volumes {
		if w.outlook.trouble == "" { // no member reads from the missing shards
			continue
		}
		if shards += w.outlook.missing; w.outlook.margin < 0 {
			unreadable++
		}
	}
	return shards, unreadable
}

// Listed returns the shards that a server has last listed. The caller may not change them.
func (c *Controller) Listed(server state.ServerID) []wire.Shard { return c.inventory.on(server) }

// ShardsOn returns how many shards a server has listed, and their size.
func (c *Controller) ShardsOn(server state.ServerID) (shards int, bytes int64) {
	list := c.inventory.on(server)
	for _, s := range list {
		bytes += s.Bytes
	}
	return len(list), bytes
}

func isCompaction(s step) bool { return s.action == compact }
