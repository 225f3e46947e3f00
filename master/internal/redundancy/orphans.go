package redundancy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// ask sends a command about an orphan replica to the primary. A primary that is too old for it gives no verdict.
func (c *Controller) ask(f *plan.Facts, o *topology.Stray, reclaim bool) (status wire.OrphanStatus, err error) {
	order := wire.CompareOrphan{ID: uint32(f.ID), Server: o.At.Name, Short: f.StateOf(o).Short, Reclaim: reclaim}
	if err = c.term.Order(string(f.Volume.Primary), wire.PathOrphanCompare, order, &status); errors.Is(err, client.ErrNotFound) {
		return status, nil
	}
	return status, err
}

// compare finds out what an orphan replica holds. Heartbeats do not tell that.
func (c *Controller) compare(f *plan.Facts, o *topology.Stray) error {
	t, server := c.term, state.ServerID(o.At.Name)
	status, err := c.ask(f, o, false)
	found := plan.Finding{Of: f.StateOf(o), At: t.Now(), Verdict: status.Verdict}
	if open := &f.Memory.Transfer; found.Verdict == wire.OrphanUnrelated && open.Made && open.To == server {
		found.Verdict = wire.OrphanUnproven // this copy was created empty, and differs only where the primary is damaged
	}
	if plan.NeverMember(&o.Info) {
		ctx, cancel := t.Clock.WithTimeout(t.Ctx, o.At.URL, questionTimeout)
		defer cancel()
		var own wire.ReplicationStatus
		failure := t.Client.GetJSON(ctx, o.At.URL, fmt.Sprintf("%s?volumeId=%d", wire.PathReplicationStatus, f.ID), &own)
		if found.Verdict == wire.OrphanUnrelated {
			if failure == nil {
				found.Unmerged, failure = c.isUnmerged(ctx, o)
			}
			err = failure // a transfer must not go on without this verdict
		}
		if failure != nil && found.Verdict != wire.OrphanAhead {
			found.Verdict = "" // so the question is repeated
		}
		found.Followed = own.Followed
	}
	c.update(f.ID, func(u *unit) {
		before := u.memory.Notes[server].Verdict
		if u.memory.NoteFinding(server, found); u.memory.Notes[server].Verdict == wire.OrphanAhead && before != wire.OrphanAhead {
			t.Log.Error("an orphan replica has acknowledged writes that its volume lacks: volume.reclaim in weed shell brings them back",
				"volume", uint32(f.ID), "server", o.At.URL)
		}
	})
	if err != nil {
		return fmt.Errorf("the primary %s does not compare the copy on %s yet: %s", t.AddressOf(f.Volume.Primary), o.At.URL, reasonOf(err))
	}
	return nil
}

// isUnmerged asks for the records beyond the end of a copy. Its server lists them only for an unmerged copy from SeaweedFS.
func (c *Controller) isUnmerged(ctx context.Context, o *topology.Stray) (bool, error) {
	err := c.term.Client.GetJSON(ctx, o.At.URL, fmt.Sprintf("%s?volumeId=%d&offset=%d", wire.PathVolumeUnmerged, o.Info.ID, int64(math.MaxInt64/2)), nil)
	if errors.Is(err, client.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// with returns the servers whose orphan replicas have a verdict, in order.
func (u *unit) with(verdict wire.OrphanVerdict) (servers []state.ServerID) {
	for server, n := range u.memory.Notes {
		if n.Verdict == verdict {
			servers = append(servers, server)
		}
	}
	slices.Sort(servers)
	return servers
}

// FindingOn returns what the orphan replica on a server holds. It is zero if that is not known.
func (c *Controller) FindingOn(id blob.VolumeID, server state.ServerID) plan.Finding {
	return c.peek(volumeKey(id)).memory.Notes[server].Finding
}

// Ahead returns the servers with orphan replicas that have records which a volume lacks.
func (c *Controller) Ahead(id blob.VolumeID) []state.ServerID {
	u := c.peek(volumeKey(id))
	return u.with(wire.OrphanAhead)
}

// Reclaim takes the next step of an operator's command: the volume takes over the records that only an orphan replica has. The orphan then
// becomes a member if the volume lacks one, and is deleted otherwise. The caller repeats the call until the progress is done.
func (c *Controller) Reclaim(id blob.VolumeID, server state.ServerID) (p Progress, err error) {
	t := c.term
	t.AwaitServers()
	f, p := c.inspect(c.look(), id), Progress{VolumeID: id, To: t.AddressOf(server)}
	o := f.OrphanOn(server)
	switch open := c.TransferOf(id); {
	case !f.Server(server).Up:
		return p, fmt.Errorf("%w: %s is down: start that server", node.ErrRefused, p.To)
	case open != nil && open.To == p.To:
		return *open, nil
	case o == nil:
		p.Done = true
		return p, nil
	case f.CatchingUp:
		return p, node.ErrCatchingUp
	case f.Removed:
		err := t.DeleteCopy(string(server), id, o.Info.Collection)
		if p.Done = err == nil; p.Done {
			t.Tree.Forget(id, string(server))
		}
		return p, err
	case f.Volume == nil || !node.Served(f.Volume) || !f.Owns(o) || t.Tree.TroubleOf(id) == topology.Away:
		return p, fmt.Errorf("%w: the copy on %s can't be compared with its volume: volume.list says why", node.ErrRefused, p.To)
	case !f.IsReclaimed(o):
		if running, err := c.takeRecords(f, o); running || err != nil {
			p.Doing = "the volume takes over the records that only " + p.To + " has"
			return p, err
		}
	}
	defer c.touch(id)
	var joins bool
	if joins, p.Doing, err = f.AfterReclaim(o); joins {
		return c.Follow(id, "", server, func() (bool, error) { return c.BringIn(id, server) })
	}
	return p, err
}

func (c *Controller) takeRecords(f *plan.Facts, o *topology.Stray) (running bool, err error) {
	primary := c.term.AddressOf(f.Volume.Primary)
	switch status, err := c.ask(f, o, true); {
	case err != nil:
		return false, fmt.Errorf("%w: the primary %s does not take over the records: %s", node.ErrRefused, primary, reasonOf(err))
	case status.Running:
		return true, nil
	case status.Verdict == "":
		return false, fmt.Errorf("%w: %s and %s can't compare their copies: upgrade both servers, and check their disks", node.ErrRefused, primary, o.At.URL)
	case status.Verdict == wire.OrphanUnrelated:
		return false, fmt.Errorf("%w: the copy on %s has another log, and may come from another cluster: weed export saves its blobs", node.ErrRefused, o.At.URL)
	}
	c.update(f.ID, func(u *unit) {
		u.memory.NoteFinding(state.ServerID(o.At.Name), plan.Finding{Of: f.StateOf(o), At: c.term.Now(), Reclaimed: true})
	})
	return false, nil
}
