package notify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/bucket/events"
	"weed/internal/meta/lease"
	"weed/internal/meta/paused"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

const (
	sentAtOnce = 8
	// windowSize is how far a courier looks past events that fail.
	windowSize = 1000
	// windowTime is how long a courier works on a window before it reads the queue and the pause again.
	windowTime = 250 * time.Millisecond
	// idleTime is how long a courier keeps its lease for an empty queue. An idle store gets no writes.
	idleTime = 5 * time.Second

	firstRetry, lastRetry = 250 * time.Millisecond, 10 * time.Second
)

// A courier delivers one queue while this server holds its lease.
type courier struct {
	targets *Targets
	queues  store.Queues
	queue   string
	lease   *lease.Lease
	problem atomic.Pointer[string] // the last failure, which other servers read in the lease
	hook    webhook
	more    <-chan struct{} // gets a value when the worker sees waiting events
	failing *outage.Outage

	retries map[uint64]retry // of the events in the window that have failed
	lastErr error            // of the latest of those failures
}

type retry struct {
	tries int
	at    time.Time
}

func backoff(tries int) time.Duration { return min(firstRetry<<min(tries-1, 10), lastRetry) }

// parcel is an event in the window.
type parcel struct {
	id uint64
	events.Event
	damage error
}

// run returns when ctx ends, the store is paused or fails, or the queue has been empty for a while.
func (c *courier) run(ctx context.Context) {
	for outages := 0; ctx.Err() == nil; {
		window, ok := c.read(ctx)
		if !ok {
			return
		}
		if len(window) == 0 {
			if !c.await(ctx) {
				return
			}
			continue
		}
		switch outcome, err := c.work(ctx, window); {
		case err != nil:
			return // the next courier sends the last round again
		case outcome == targetDown:
			outages++
			pause.For(ctx, backoff(outages))
		case outcome == nothingDue:
			pause.For(ctx, firstRetry)
		default:
			outages = 0
		}
	}
}

func (c *courier) await(ctx context.Context) (more bool) {
	idle := time.NewTimer(idleTime)
	defer idle.Stop()
	select {
	case <-c.more:
		return true
	case <-idle.C:
	case <-ctx.Done():
	}
	return false
}

// read returns the head of the queue. It reads the pause afterwards, so no event is sent that was written during a pause.
func (c *courier) read(ctx context.Context) (window []parcel, ok bool) {
	queued, err := c.queues.Events(ctx, c.queue, windowSize)
	if err != nil {
		return nil, false
	}
	if len(queued) > 0 {
		if reason, err := paused.Reason(ctx, c.targets.Store); err != nil || reason != "" {
			return nil, false
		}
	}
	window, retries := make([]parcel, len(queued)), map[uint64]retry{}
	for i, q := range queued {
		window[i].id = q.ID
		window[i].Event, window[i].damage = events.Decode(q.Value)
		if r, failed := c.retries[q.ID]; failed {
			retries[q.ID] = r
		}
	}
	c.retries = retries // without events that were dropped
	return window, true
}

type outcome byte

const (
	nothingDue outcome = iota
	progress
	targetDown
)

// work sends rounds of events. A round has at most one event of each key, and leaves the queue before the next round begins.
// So after a crash the target gets the last event of a key again, and never an older one.
func (c *courier) work(ctx context.Context, window []parcel) (result outcome, _ error) {
	for end := time.Now().Add(windowTime); result != targetDown && time.Now().Before(end); {
		due := c.due(window)
		if len(due) == 0 {
			break
		}
		accepted, down := c.send(ctx, due, end)
		if result = progress; down {
			result = targetDown
		}
		if len(accepted) > 0 {
			// A server that stops still records its deliveries, so a restart repeats none.
			recording, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTime)
			err := c.queues.Delivered(recording, c.queue, accepted)
			if cancel(); err != nil {
				return result, err
			}
			slices.Sort(accepted)
			window = slices.DeleteFunc(window, func(p parcel) bool {
				_, found := slices.BinarySearch(accepted, p.id)
				return found
			})
		}
		if err := c.valid(ctx); err != nil {
			return result, err
		}
		c.report()
	}
	return result, nil
}

func (c *courier) valid(ctx context.Context) error {
	if c.lease.Remaining() <= 0 {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

// due returns the first event of each key, unless it waits for its retry. Events that have failed least often come first,
// so some events that the target always refuses do not starve the others.
func (c *courier) due(window []parcel) (due []*parcel) {
	seen, now := map[[2]string]bool{}, time.Now()
	for i := range window {
		p := &window[i]
		if key := [2]string{p.Bucket, p.Key}; !seen[key] {
			if seen[key] = true; !now.Before(c.retries[p.id].at) {
				due = append(due, p)
			}
		}
	}
	slices.SortStableFunc(due, func(a, b *parcel) int { return cmp.Compare(c.retries[a.id].tries, c.retries[b.id].tries) })
	return due
}

// send posts events until end, or until sentAtOnce of them have failed in a row. down reports the second case.
func (c *courier) send(ctx context.Context, due []*parcel, end time.Time) (accepted []uint64, down bool) {
	var mu sync.Mutex // guards the results, streak, due and the courier's retries
	streak := 0
	take := func() (p *parcel) {
		mu.Lock()
		defer mu.Unlock()
		if len(due) > 0 && !down && time.Now().Before(end) && c.valid(ctx) == nil {
			p, due = due[0], due[1:]
		}
		return p
	}
	note := func(p *parcel, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			accepted, streak = append(accepted, p.id), 0
			delete(c.retries, p.id)
			return
		}
		tries := c.retries[p.id].tries + 1
		c.retries[p.id], c.lastErr = retry{tries, time.Now().Add(backoff(tries))}, err
		streak++
		down = down || streak >= sentAtOnce
	}
	var senders sync.WaitGroup
	for range min(sentAtOnce, len(due)) {
		senders.Go(func() {
			for p := take(); p != nil; p = take() {
				note(p, c.post(ctx, p))
			}
		})
	}
	senders.Wait()
	return accepted, down
}

func (c *courier) post(ctx context.Context, p *parcel) error {
	if p.damage != nil {
		return p.damage
	}
	p.OpenETag(c.targets.Secret())
	// The time keeps the id unique after an older copy of the store was restored.
	return c.hook.post(ctx, c.targets.Transport, fmt.Sprintf("evt_%x_%x", p.UnixMilli, p.id), c.targets.Now(), p.Message(p.id))
}

// report shows the last failure in the log and in the lease, as long as a failed event waits.
func (c *courier) report() {
	text := ""
	if len(c.retries) == 0 {
		c.lastErr = nil
	} else {
		text = c.lastErr.Error()
	}
	c.problem.Store(&text)
	c.failing.Note(c.lastErr, "target", c.queue)
}
