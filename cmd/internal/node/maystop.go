package node

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/internal/cluster/problems"
)

// mayStop returns nil if the cluster goes on serving when one machine stops: weed health -synced passes on each machine, and weed status
// says that a machine may fail.
func (g *gateway) mayStop(ctx context.Context) error {
	c, err := client.New(client.Config{Masters: g.masters, Trust: g.trust, Store: g.cfg.Guard.Store().Send})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	status, err := c.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	var checks errgroup.Group
	for _, m := range status.Members {
		if m.Voter { // each knows only of its own machine whether it has caught up
			checks.Go(func() error { return c.GetJSON(ctx, m.Address, "/cluster/synced", nil) })
		}
	}
	if err := checks.Wait(); err != nil {
		return err
	}
	o, err := c.Overview(ctx)
	if err != nil {
		return err
	}
	stores, err := c.Stores(ctx)
	var volumes []client.Volume
	if err == nil && o.Survival == nil { // otherwise the leader has counted
		if volumes, err = c.VolumeList(ctx); err == nil {
			err = c.AttachErasure(ctx, volumes)
		}
	}
	if err != nil {
		return err
	}
	return problems.MayStop(problems.Of(&status, &o, time.Now()), problems.MachineMargin(&status, &o, volumes, stores.Stores))
}
