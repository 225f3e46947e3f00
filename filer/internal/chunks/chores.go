package chunks

import (
	"context"
	"errors"
	"golang.org/x/sync/errgroup"
	"log/slog"
	"sync"
	"time"

	"weed/filer/store"
	"weed/internal/task/outage"
)

// maxCleanupTasks bounds each queue of the cleaner. Beyond this limit, abandoned fids wait for the release of their claim, and claims wait for their
// expiry.
const maxCleanupTasks = 100_000

// cleaner makes the store changes that no request waits for. It retries each change until the change succeeds or the filer stops.
type cleaner struct {
	store store.Store
	log   *slog.Logger
	life  context.Context // ends all background work
	group sync.WaitGroup
	kick  func() // signals that there may be new drops

	mu       sync.Mutex
	uses     []store.Use
	releases []release
	wake     chan struct{}
}

type release struct {
	claims []string // the records of one claim
	first  int
}

func newCleaner(life context.Context, s store.Store, log *slog.Logger, kick func()) *cleaner {
	return &cleaner{store: s, log: log, life: life, kick: kick, wake: make(chan struct{}, 1)}
}

func (c *cleaner) abandon(uses []store.Use) {
	c.mu.Lock()
	if len(c.uses) < maxCleanupTasks {
		c.uses = append(c.uses, uses...)
	}
	c.mu.Unlock()
	c.poke()
}

func (c *cleaner) release(claims []string, first int) {
	c.mu.Lock()
	if len(c.releases) < maxCleanupTasks {
		c.releases = append(c.releases, release{claims, first})
	}
	c.mu.Unlock()
	c.poke()
}

func (c *cleaner) poke() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// run works until ctx ends.
func (c *cleaner) run(ctx context.Context) {
	wait := time.Duration(0)
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	stuck := outage.New(c.log, 0, "pending deletions can't be recorded in the store: trying again", "pending deletions are recorded again")
	for {
		if wait > 0 {
			timer.Reset(wait)
			select {
			case <-ctx.Done():
				return
			case <-timer.C:
			}
		} else {
			select {
			case <-ctx.Done():
				return
			case <-c.wake:
			}
		}
		err := c.work(ctx)
		switch {
		case errors.Is(err, store.ErrClosed):
			wait = 0
			continue
		case err == nil:
			wait = 0
		default:
			wait = min(max(2*wait, 100*time.Millisecond), 10*time.Second)
		}
		if ctx.Err() == nil {
			stuck.Note(err)
		}
	}
}

// work runs all queued tasks. Tasks that fail stay in the queue.
func (c *cleaner) work(ctx context.Context) error {
	c.mu.Lock()
	uses, releases := c.uses, c.releases
	c.uses, c.releases = nil, nil
	c.mu.Unlock()
	var err error
	if len(uses) > 0 {
		if err = c.store.Abandon(ctx, uses); err == nil {
			uses = nil
			c.kick()
		}
	}
	for err == nil && len(releases) > 0 {
		var all errgroup.Group // so that the records share a commit
		for _, claim := range releases[0].claims {
			all.Go(func() error { return c.store.ReleaseClaim(ctx, claim, releases[0].first) })
		}
		if err = all.Wait(); err == nil {
			releases = releases[1:]
			c.kick()
		}
	}
	if len(uses)+len(releases) > 0 {
		c.mu.Lock()
		c.uses = append(uses, c.uses...)
		c.releases = append(releases, c.releases...)
		c.mu.Unlock()
	}
	return err
}
