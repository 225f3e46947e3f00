package pause

import (
	"context"
	"time"
)

// To wake a sleeping process costs far more than the check for which it is woken. So loops that run all the time wait for ticks: the multiples
// of their interval on the wall clock. Loops whose intervals divide each other then share one wake-up, also with the messages of other processes.
// Ticks do not suit requests that thousands of servers send to one master, because all of these would arrive at once.

// NextTick returns the first tick after a time. The result has the monotonic clock of that time, so a step of the wall clock prolongs no wait.
func NextTick(after time.Time, every time.Duration) time.Time {
	return after.Add(every - after.Sub(after.Truncate(every)))
}

// Tick returns a channel that receives once, at the next tick. That may be at once, and is at most one interval from now.
func Tick(every time.Duration) <-chan time.Time {
	return time.After(time.Until(NextTick(time.Now(), every)))
}

// ForTick waits for the next tick, and reports whether ctx is still alive.
func ForTick(ctx context.Context, every time.Duration) bool {
	return For(ctx, time.Until(NextTick(time.Now(), every)))
}
