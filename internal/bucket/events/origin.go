package events

import (
	"context"
	"net/netip"
)

// Origin is the request that causes a change.
type Origin struct {
	Who  string // the name of a user, never a key
	Addr netip.Addr
	// Intent is the event of a write or of a change of metadata, where only the request knows it: Post, Copy, TagsPut and the like.
	Intent Name
}

// withOrigin is a context with an Origin. It costs every write one allocation, and context.WithValue would cost two.
type withOrigin struct {
	context.Context //nolint:containedctx // it is a context itself
	origin          Origin
}

type originKey struct{}

func (c *withOrigin) Value(key any) any {
	if key == (originKey{}) {
		return &c.origin
	}
	return c.Context.Value(key)
}

// With returns a context whose changes have an origin.
func With(ctx context.Context, o Origin) context.Context { return &withOrigin{ctx, o} }

// OriginOf returns the origin of a context, or the zero Origin.
func OriginOf(ctx context.Context) Origin {
	if o, ok := ctx.Value(originKey{}).(*Origin); ok {
		return *o
	}
	return Origin{}
}
