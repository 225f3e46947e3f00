package redundancy

import (
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

// SetWish records an operator's wish for one volume. A wish to encode takes effect at once, however new the volume's blobs are. The error is
// ErrRefused if the volume is empty, or if no scheme fits.
func (c *Controller) SetWish(v *state.Volume, p state.Policy) error {
	c.term.AwaitServers()
	c.askForReports(v.Members) // the operator may have written the first blob a moment ago
	var err error
	for range 3 { // the controller may change the record meanwhile
		f := c.inspect(c.look(), v.ID)
		if f.Volume == nil {
			return fmt.Errorf("volume %d %w", v.ID, node.ErrNotFound)
		}
		record := f.Volume.Coding()
		if record.Wish == p {
			return nil
		}
		if p.Encodes() && !slices.ContainsFunc(f.Members, func(m plan.Member) bool { return !m.Reported || m.FileCount > 0 }) {
			return fmt.Errorf("%w: volume %d has no blobs to encode", node.ErrRefused, v.ID)
		}
		if err := f.Check(p); err != nil {
			return err
		}
		record.Wish = p
		if err = c.write(f.Volume.ChangeErasure(record)); !node.IsConflict(err) {
			break
		}
	}
	c.touch(v.ID)
	return err
}

// SetPolicy records the policy of a collection. The error is ErrRefused if a named scheme does not fit one of its volumes. A collection
// without volumes is checked with the placement that new volumes get by default.
func (c *Controller) SetPolicy(collection string, p state.Policy) error {
	t := c.term
	if t.Machine.View().Policies()[collection] == p {
		return nil
	}
	t.AwaitServers()
	volumes := slices.DeleteFunc(slices.Collect(t.Machine.View().VolumesIn(collection)), func(v *state.Volume) bool {
		return !node.Served(v) || v.Coding().Wish.Mode != state.Inherit
	})
	if p.Mode == state.Named {
		if err := c.checkCollection(volumes, p); err != nil {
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

func (c *Controller) checkCollection(volumes []*state.Volume, p state.Policy) error {
	servers := c.look()
	if len(volumes) == 0 {
		return servers.CheckScheme(p.Scheme)
	}
	type kind struct {
		placement  blob.Placement
		dataCenter string
	}
	checked := map[kind]bool{}
	for _, v := range volumes {
		if k := (kind{v.Asked(), servers.Server(v.Primary).DataCenter}); !checked[k] {
			checked[k] = true
			if f := c.inspect(servers, v.ID); f.Volume != nil && f.Check(p) != nil {
				return f.Check(p)
			}
		}
	}
	return nil
}
