package importer

import (
	"context"
	"net/http"
	"sync"
	"time"

	"weed/internal/ops/gateway"
)

// isBusy reports whether the source asks for fewer requests. The response to a HEAD has no code, so the status decides.
func isBusy(err error) bool {
	return isOfSource(err) && (gateway.HasStatus(err, http.StatusServiceUnavailable) || gateway.HasStatus(err, http.StatusTooManyRequests))
}

// A throttle bounds the versions in work. It halves the bound when the source is busy, and raises it by one after each round of successes.
type throttle struct {
	most int
	now  func() time.Time

	mu                     sync.Mutex
	freed                  *sync.Cond
	limit, running, passed int
	cuts                   int       // of the limit so far
	busySince              time.Time // zero if the source has served a version after it was last busy
}

func newThrottle(most int, now func() time.Time) *throttle {
	t := &throttle{most: most, now: now, limit: most}
	t.freed = sync.NewCond(&t.mu)
	return t
}

// do waits for its turn, and calls work. Running work ends with the context, so the wait does too.
func (t *throttle) do(ctx context.Context, work func() error) error {
	t.mu.Lock()
	for t.running >= t.limit {
		t.freed.Wait()
	}
	t.running++
	cuts := t.cuts
	t.mu.Unlock()

	err := ctx.Err()
	if err == nil {
		err = work()
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.running--
	switch {
	case isBusy(err):
		if cuts == t.cuts { // work that began before the last cut says nothing about the new limit
			t.limit, t.passed, t.cuts = max(t.limit/2, 1), 0, cuts+1
		}
		if t.busySince.IsZero() {
			t.busySince = t.now()
		}
	case err == nil:
		if t.passed, t.busySince = t.passed+1, (time.Time{}); t.passed >= t.limit {
			t.limit, t.passed = min(t.limit+1, t.most), 0
		}
	}
	for range t.limit - t.running {
		t.freed.Signal()
	}
	return err
}

// busyFor returns for how long the source has been busy without serving a version.
func (t *throttle) busyFor() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busySince.IsZero() {
		return 0
	}
	return t.now().Sub(t.busySince)
}
