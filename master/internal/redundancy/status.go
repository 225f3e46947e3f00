package redundancy

import (
	"cmp"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

// maxListed bounds the volumes in one status.
const maxListed = 1000

// Status reports the policies, and the volumes from an id on that erasure coding concerns. With only, it reports that volume in any case.
func (c *Controller) Status(from blob.VolumeID, only bool) client.ErasureStatus {
	servers := c.look()
	blind := servers.Blind
	servers.Blind = false // an operator wants to see what is known so far
	status := client.ErasureStatus{Default: servers.Flag.String(), AfterSeconds: int64(servers.After.Seconds()), Collections: map[string]string{},
		Volumes: []client.ErasureVolume{}}
	for name, p := range servers.Policies {
		status.Collections[name] = p.String()
	}
	for v := range c.term.Machine.View().VolumesFrom(from) {
		policy, _ := servers.PolicyOf(v)
		switch {
		case only && v.ID != from:
			return status
		case len(status.Volumes) == maxListed:
			status.Next = uint32(v.ID)
			return status
		case node.Served(v) && (only || policy.Encodes() || v.Coding().Sealed || v.Coding().Wish.Mode != state.Inherit):
			if f := c.inspect(servers, v.ID); f.Volume != nil {
				status.Volumes = append(status.Volumes, c.describe(f, blind))
			}
		}
	}
	return status
}

func (c *Controller) describe(f *plan.Facts, blind bool) client.ErasureVolume {
	one, wants := f.Describe()
	u := c.peek(volumeKey(f.ID))
	one.Members, one.Doing, one.Bytes, one.Failure = c.term.AddressesOf(f.Volume.Members), u.doing(), u.bytes, u.failure[plan.OfShards]
	switch {
	case u.doing() != "":
		one.Waits = ""
	case wants && blind:
		one.Waits = "the masters wait for the volume servers to report"
	case wants && slices.ContainsFunc(u.next, func(p pending) bool { return p.Action.Lane() == plan.OfShards && p.need != nil }):
		one.Waits = cmp.Or(one.Waits, "the servers are busy with other copies and shards")
	}
	return one
}

// Census is plan.Cluster.Census, with the scheme that new volumes get in the end. The visitors share its pass over all volumes and sets in use.
func (c *Controller) Census(visit func(*plan.Facts), visitSet func(*plan.SetFacts)) (*wire.Survival, *wire.Space, state.Scheme) {
	servers := c.look()
	survival, free := servers.Census(func(yield func(*plan.Facts) bool) {
		c.everything(servers)(func(f *plan.Facts) bool { visit(f); return yield(f) })
	}, func(yield func(*plan.SetFacts) bool) {
		c.Sets.all(servers)(func(f *plan.SetFacts) bool { visitSet(f); return yield(f) })
	})
	return survival, free, servers.FinalScheme()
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

// ShardsOn returns how many shards a server has listed, and their size.
func (c *Controller) ShardsOn(server state.ServerID) (shards int, bytes int64) {
	c.inventory.mu.Lock()
	defer c.inventory.mu.Unlock()
	l := cmp.Or(c.inventory.lists[server], &list{})
	return len(l.shards), l.bytes
}
