package pause

import (
	"context"
	"errors"
	"time"
)

// Limit is how long a request waits for a server that is slow or stands still, when it has no other way. Shorter timeouts only choose
// between ways: see docs/design/load.md.
const Limit = 30 * time.Second

// timeoutSteps is the number of sleeps that make up a timeout. A pause of the process uses up one of them, however long it lasts.
const timeoutSteps = 4

// WithTimeout returns a context that is canceled when this process has run for d. Its cause is then context.DeadlineExceeded.
//
// An ordinary timeout fires as soon as a stopped process resumes, before the process has read the response that is waiting for it.
// Use this one to judge a peer, and never for a lease.
func WithTimeout(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	go func() {
		for range timeoutSteps {
			For(ctx, d/timeoutSteps)
		}
		cancel(context.DeadlineExceeded)
	}()
	return ctx, func() { cancel(nil) }
}

// TimedOut reports whether a timeout has ended a context.
func TimedOut(ctx context.Context) bool {
	return errors.Is(context.Cause(ctx), context.DeadlineExceeded)
}
