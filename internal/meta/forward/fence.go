package forward

import (
	"context"

	"weed/filer/store"
	"weed/internal/meta/fence"
)

// withToken is set in the number of an operation whose arguments begin with the token of a migration.
const withToken = 0x80

// attachToken adds the token of a context, if it has one, to a call.
func attachToken(ctx context.Context, op byte, args []byte) (byte, []byte) {
	if token := fence.Token(ctx); token != "" {
		return op | withToken, append([]byte(token), args...)
	}
	return op, args
}

// detachToken is the inverse of attachToken.
func detachToken(ctx context.Context, op byte, args []byte) (context.Context, byte, []byte) {
	if op&withToken == 0 || len(args) < fence.TokenBytes {
		return ctx, op, args
	}
	return fence.WithToken(ctx, string(args[:fence.TokenBytes])), op &^ withToken, args[fence.TokenBytes:]
}

type (
	setFenceArgs   struct{ Was, Next fence.Fence }
	eventsFromArgs struct {
		Queue string
		From  uint64
		Limit int
	}
	loadEventsArgs struct {
		Queue              string
		Events             []store.Queued
		Delivered, Dropped int64
	}
)

// These operations may all be repeated, as a read may.
var (
	opFence    = define(112, reads, func(ctx context.Context, l leader, _ *none) (fence.Fence, error) { return l.Can.Fence.Fence(ctx) })
	opSetFence = define(113, reads, func(ctx context.Context, l leader, a *setFenceArgs) (none, error) {
		return none{}, l.Can.Fence.SetFence(ctx, a.Was, a.Next)
	})
	opLedger    = define(114, reads, func(ctx context.Context, l leader, _ *none) (fence.Ledger, error) { return l.Can.Fence.Ledger(ctx) })
	opSetLedger = define(115, reads, func(ctx context.Context, l leader, a *fence.Ledger) (none, error) {
		return none{}, l.Can.Fence.SetLedger(ctx, *a)
	})
	opEventsFrom = define(116, reads, func(ctx context.Context, l leader, a *eventsFromArgs) ([]store.Queued, error) {
		return l.Can.Events.EventsFrom(ctx, a.Queue, a.From, a.Limit)
	})
	opLoadEvents = define(117, reads, func(ctx context.Context, l leader, a *loadEventsArgs) (none, error) {
		return none{}, l.Can.Events.LoadEvents(ctx, a.Queue, a.Events, a.Delivered, a.Dropped)
	})
)

// Fence implements fence.Store.
func (c *Client) Fence(ctx context.Context) (fence.Fence, error) { return opFence.call(ctx, c, none{}) }

// SetFence implements fence.Store.
func (c *Client) SetFence(ctx context.Context, was, next fence.Fence) error {
	return opSetFence.exec(ctx, c, setFenceArgs{was, next})
}

// Ledger implements fence.Store.
func (c *Client) Ledger(ctx context.Context) (fence.Ledger, error) {
	return opLedger.call(ctx, c, none{})
}

// SetLedger implements fence.Store.
func (c *Client) SetLedger(ctx context.Context, l fence.Ledger) error {
	return opSetLedger.exec(ctx, c, l)
}

// EventsFrom implements fence.Queues.
func (c *Client) EventsFrom(ctx context.Context, queue string, from uint64, limit int) ([]store.Queued, error) {
	return opEventsFrom.call(ctx, c, eventsFromArgs{queue, from, limit})
}

// LoadEvents implements fence.Queues.
func (c *Client) LoadEvents(ctx context.Context, queue string, events []store.Queued, delivered, dropped int64) error {
	return opLoadEvents.exec(ctx, c, loadEventsArgs{queue, events, delivered, dropped})
}
