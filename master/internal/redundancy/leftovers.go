package redundancy

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// Leftovers returns the first of the leftovers that wait for an operator.
func (c *Controller) Leftovers() (all []wire.Leftover) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, u := range c.units {
		if all = append(all, u.outlook.Leftovers...); len(u.memory.Notes) == 0 {
			continue
		}
		for _, o := range c.term.Tree.Strays(u.id) {
			if name := state.ServerID(o.At.Name); u.memory.Notes[name].IsLeftover() {
				all = append(all, wire.Leftover{Volume: uint32(u.id), Server: c.term.AddressOf(name), Bytes: o.Info.SizeBytes})
			}
		}
	}
	slices.SortFunc(all, func(a, b wire.Leftover) int {
		return cmp.Or(cmp.Compare(a.Volume, b.Volume), cmp.Compare(a.Set, b.Set), cmp.Compare(a.Server, b.Server))
	})
	return all[:min(len(all), wire.MaxLeftovers)]
}

// GiveUpLeftover lets the planner delete a leftover, under its usual guards. Only this leader remembers that, so the next leader lists
// what is still there. The error is ErrNotFound.
func (c *Controller) GiveUpLeftover(l wire.Leftover) error {
	id := blob.VolumeID(l.Volume)
	if !c.markGivenUp(id, l) {
		return fmt.Errorf("this leftover of volume %d %w", id, node.ErrNotFound)
	}
	c.term.Log.Warn("an operator has given up leftover data", "volume", l.Volume, "set", l.Set, "server", l.Server)
	c.news.add(setKey, id)
	c.touch(id)
	return nil
}

func (c *Controller) markGivenUp(id blob.VolumeID, l wire.Leftover) (found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u := c.find(setKey(id)); slices.ContainsFunc(u.outlook.Leftovers, func(other wire.Leftover) bool { return other.Set == l.Set }) {
		u.memory.GivenUp = append(u.memory.GivenUp, l.Set)
		return true
	}
	u := c.find(volumeKey(id))
	for name, n := range u.memory.Notes {
		if n.IsLeftover() && c.term.AddressOf(name) == l.Server {
			n.GivenUp = true
			u.memory.NoteFinding(name, n.Finding)
			return true
		}
	}
	return false
}
