package node

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"weed/client"
)

// minVoters is the smallest number of masters that keeps a majority when one stops.
const minVoters = 3

// mayStop returns nil if the cluster goes on serving when one machine stops. The masters judge that, as for weed health -synced.
func (g *gateway) mayStop(ctx context.Context) error {
	c, err := client.New(client.Config{Masters: g.masters, Trust: g.trust})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	status, err := c.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	var checks errgroup.Group
	voters := 0
	for _, m := range status.Members {
		if m.Voter { // each knows only of its own machine whether it has caught up
			voters++
			checks.Go(func() error { return c.GetJSON(ctx, m.Address, "/cluster/synced", nil) })
		}
	}
	if err := checks.Wait(); err != nil || voters >= minVoters {
		return err
	}
	return errors.New("the cluster has fewer than three masters")
}
