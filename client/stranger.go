package client

import (
	"context"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

// nameStore gives a request the store id of the server that sends it. An appeal names none, because it is meant for another store.
func (c *Client) nameStore(ctx context.Context, o *outgoing) (err error) {
	if c.cfg.Store == nil || o.path == wire.PathAppeal {
		return nil
	}
	if o.store, err = c.cfg.Store(ctx); err != nil {
		return orContext(ctx, fmt.Errorf("%w: %w: %v", ErrNotReached, ErrUnavailable, err))
	}
	return nil
}

// finishStranger ends an exchange with a server of another store, and returns its error. It returns nil for all other responses.
//
// Such a server counts as an address where nothing listens. So each caller tries the next server, and none takes the response for "not found".
func (cn *conn) finishStranger(o *outgoing) error {
	if cn.head.StatusCode() != fasthttp.StatusMisdirectedRequest {
		return nil
	}
	theirs, _ := clusterid.ParseLine(cn.head.Peek(wire.HeaderStore)) // 421 has other reasons, too
	if !theirs.Differs(o.store) {
		return nil
	}
	_, err := cn.appendBody(nil, o.method, 64<<10)
	cn.finish(err == nil)
	return fmt.Errorf("%w: %w: %w", ErrNotReached, ErrUnavailable, &clusterid.StrangerError{Server: o.host, Theirs: theirs, Own: o.store})
}
