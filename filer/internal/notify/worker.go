package notify

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"weed/filer/store"
	"weed/internal/meta/lease"
	"weed/internal/meta/paused"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

const (
	// A worker finds the events of other servers by looking. Its own server's events wake it.
	surveyEvery, surveyWithoutTargets = 200 * time.Millisecond, time.Second
	surveyGap                         = 20 * time.Millisecond
	// rareTime is the interval of what must not happen with every survey.
	rareTime = time.Minute
)

// Worker watches all queues, keeps them within their limits, and starts a courier for each queue that has events and no other server.
// Every filer and gateway runs one. Set all exported fields before Run.
type Worker struct {
	Targets *Targets
	Name    string // of this process, in leases
	Log     *slog.Logger
	Metrics *Metrics

	queues   store.Queues
	lines    map[string]*line
	couriers sync.WaitGroup
	pauses   paused.Journal
}

// line is what the worker remembers of a queue.
type line struct {
	failing, closed *outage.Outage
	warned          time.Time // of dropped events
	resealedWith    string    // the id of a secret
	resealedAt      time.Time

	lease     store.Version
	leaseSeen time.Time // when that version was first seen

	// Of the last courier. done is nil before the first one.
	config store.Version
	stop   context.CancelFunc
	more   chan struct{}
	done   chan struct{}
}

func (l *line) isRunning() bool {
	select {
	case <-l.done:
		return false
	default:
		return l.done != nil
	}
}

// Run works until ctx ends. It returns at once for a store without queues.
func (w *Worker) Run(ctx context.Context) {
	all, err := w.Targets.Buckets()
	if err != nil {
		return
	}
	if w.queues, err = w.Targets.queues(); err != nil {
		return
	}
	w.lines = map[string]*line{}
	defer w.couriers.Wait()
	failing := outage.New(w.Log, outage.Grace, "the event queues can't be read or trimmed: trying again", "the event queues work again")
	for wait := time.NewTimer(0); ; {
		select {
		case <-wait.C:
		case <-all.Events().Written():
		case <-ctx.Done():
			return
		}
		trimmed, err := w.survey(ctx)
		if !pause.For(ctx, surveyGap) {
			return
		}
		switch failing.Note(err); {
		case trimmed:
			wait.Reset(0)
		case len(w.lines) > 0:
			wait.Reset(surveyEvery)
		default:
			wait.Reset(surveyWithoutTargets)
		}
	}
}

// survey looks at every queue once. It never waits for a target.
func (w *Worker) survey(ctx context.Context) (trimmed bool, err error) {
	all, err := w.queues.Queues(ctx)
	if err != nil {
		return false, err
	}
	reason, err := paused.Reason(ctx, w.Targets.Store)
	if err != nil {
		return false, err
	}
	isPaused := w.pauses.Note(w.Log, "events", reason)
	w.Metrics.set(all, isPaused)
	for name, l := range w.lines {
		if !slices.ContainsFunc(all, func(q store.Queue) bool { return q.Name == name }) {
			l.stop()
			delete(w.lines, name)
		}
	}
	for i := range all {
		q := &all[i]
		l := w.lineOf(q)
		if !q.Refuses && q.Waiting > q.Limit { // also during a pause
			trimErr := w.trim(ctx, q, l)
			trimmed, err = trimmed || trimErr == nil, errors.Join(err, trimErr)
		}
		if isPaused || l.config != q.Version {
			l.stop()
		}
		if hook, ok := w.open(ctx, q, l); ok && !isPaused && q.Waiting > 0 {
			w.dispatch(ctx, q, l, hook)
		}
	}
	return trimmed, err
}

func (w *Worker) lineOf(q *store.Queue) *line {
	l := w.lines[q.Name]
	if l == nil {
		l = &line{stop: func() {},
			failing: outage.New(w.Log, 0, "events are not delivered: they wait, and are sent again", "events are delivered again"),
			closed:  outage.New(w.Log, 0, "this server can't deliver the events of a target", "this server can deliver the events of a target again")}
		w.lines[q.Name] = l
	}
	if l.lease != q.LeaseVersion {
		l.lease, l.leaseSeen = q.LeaseVersion, time.Now()
	}
	return l
}

func (w *Worker) trim(ctx context.Context, q *store.Queue, l *line) error {
	n, err := w.queues.Trim(ctx, q.Name, q.Limit)
	if n > 0 && time.Since(l.warned) > rareTime {
		l.warned = time.Now()
		w.Log.Error("the queue of a target is full: its oldest events are dropped", "target", q.Name, "limit", q.Limit, "dropped", q.Dropped+n)
	}
	return err
}

// open returns the webhook of a queue, and seals it again after the cluster has got a new secret. A server that can't open it takes no lease.
func (w *Worker) open(ctx context.Context, q *store.Queue, l *line) (_ webhook, ok bool) {
	s := w.Targets.Secret()
	target, hook, err := openWebhook(s, q.Name, q.Value)
	if l.closed.Note(err, "target", q.Name); err != nil {
		return hook, false
	}
	// While the secret is being replaced, servers disagree about the first one. They must not undo each other's work all the time.
	if !s.HasSealed(target.Sealed) && (l.resealedWith != s.ID() || time.Since(l.resealedAt) > rareTime) {
		config := q.QueueConfig
		target.Sealed = hook.seal(s, q.Name)
		if config.Value = target.Encode(); w.queues.PutQueue(ctx, q.Name, q.Version, config) == nil {
			l.resealedWith, l.resealedAt = s.ID(), time.Now()
			return hook, false // the next survey has the new version
		}
	}
	return hook, true
}

// dispatch sees to it that some server delivers a queue that has events.
func (w *Worker) dispatch(ctx context.Context, q *store.Queue, l *line, hook webhook) {
	if l.isRunning() {
		select {
		case l.more <- struct{}{}:
		default:
		}
		return
	}
	stored := readLease(q)
	c := &courier{targets: w.Targets, queues: w.queues, queue: q.Name, hook: hook, failing: l.failing}
	c.problem.Store(&stored.Problem)
	c.lease = lease.Claim(lease.Config{Owner: w.Name, Term: leaseTime, Now: time.Now, Write: c.writeLease},
		lease.Row{Version: q.LeaseVersion, Holder: stored.Holder, Until: l.leaseSeen.Add(leaseTime)})
	if c.lease == nil {
		return
	}
	ctx, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	l.config, l.stop, l.more, l.done = q.Version, stop, make(chan struct{}, 1), done
	c.more = l.more
	w.couriers.Go(func() {
		defer close(done)
		defer stop()
		c.lease.Hold(ctx, c.run) // if another server is faster, or the store fails, the next survey tries again
	})
}
