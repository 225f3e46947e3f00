package client

import (
	"context"
	"time"

	"weed/internal/wire"
)

// Overview asks the masters how the cluster stands.
func (c *Client) Overview(ctx context.Context) (o wire.Overview, err error) {
	err = c.askMaster(ctx, wire.PathOverview, &o)
	return o, err
}

// Announce tells the masters of a filer or a gateway once a pulse, until ctx ends. Only console and shell depend on that, so a
// failure is not reported.
func (c *Client) Announce(ctx context.Context, front wire.Front, pulse time.Duration) {
	c.AnnounceReadiness(ctx, front, pulse, func(context.Context) string { return "" })
}

// AnnounceReadiness is Announce with the server's readiness in each report. whyUnready returns why the server can't serve clients, or "".
func (c *Client) AnnounceReadiness(ctx context.Context, front wire.Front, pulse time.Duration, whyUnready func(context.Context) string) {
	const moment = 200 * time.Millisecond
	masters := c.cfg.Masters
	front.KnowsDisks = true
	tell := func(ctx context.Context, turn int, patience time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		return c.PostJSON(ctx, masters[turn%len(masters)], wire.PathFront, &front, nil)
	}
	for turn, wait := 0, moment/2; ; {
		front.Unready = whyUnready(ctx)
		if tell(ctx, turn, pulse) == nil {
			if wait = pulse; front.Unready != "" { // a rolling upgrade waits for the end of that
				wait = min(pulse, time.Second)
			}
		} else if ctx.Err() == nil {
			turn, wait = turn+1, min(2*wait, pulse)
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			front.Leaves = true
			_ = tell(context.WithoutCancel(ctx), turn, moment)
			return
		}
	}
}
