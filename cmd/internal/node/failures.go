package node

import (
	"context"
	"time"

	"weed/client"
	"weed/internal/cluster/failures"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// reportFailures tells the leader of the failed requests of this process, until ctx ends. A report that does not arrive is not logged:
// masters without a leader are a problem of their own, and masters up to 0.5.0 lack the route.
func reportFailures(ctx context.Context, c *client.Client, masters []string, tally *failures.Tally) {
	const every = time.Second // the shortest heartbeat interval, after three of which the leader forgets a report
	for turn := 0; pause.For(ctx, every); {
		if recent := tally.Recent(); len(recent) > 0 {
			within, cancel := context.WithTimeout(ctx, every)
			if c.PostJSON(within, masters[turn%len(masters)], wire.PathFailures, recent, nil) != nil {
				turn++
			}
			cancel()
		}
	}
}
