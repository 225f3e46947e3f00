package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"weed/internal/wire"
)

// closedAnswer is what the masters have last said about who may join their cluster.
type closedAnswer struct {
	closed bool
	until  time.Time
}

// ClusterIsClosed reports whether the masters keep out servers without the secret. Only then are the servers that they name
// trustworthy. The call is for a client without the secret. It returns false until a master has responded.
func (c *Client) ClusterIsClosed(ctx context.Context) bool {
	last := c.clusterClosed.Load()
	if last != nil && c.clock.Now().Before(last.until) {
		return last.closed
	}
	// This route has the access of those by which servers join, and all releases with closed clusters have it.
	err := c.askMaster(ctx, wire.PathCommands, nil)
	if ctx.Err() != nil || errors.Is(err, ErrUnavailable) {
		return last != nil && last.closed
	}
	closed := RefusalOf(err) == wire.RefusedNoSecret
	c.clusterClosed.Store(&closedAnswer{closed, c.clock.Now().Add(c.cfg.LookupTTL)})
	return closed
}

// mayGetKey reports whether a server may be sent the client's key. In an open cluster anybody can join as a server, and no master or
// volume server needs a key.
func (c *Client) mayGetKey(ctx context.Context, host string) bool {
	cfg := &c.cfg
	named := len(cfg.Masters) == 0 || slices.Contains(cfg.Masters, host) // without masters, each address is the caller's own
	verified := cfg.Trust.Closed() || cfg.Trust == nil && cfg.TLS != nil && !cfg.TLS.InsecureSkipVerify
	return named || verified || c.ClusterIsClosed(ctx)
}
