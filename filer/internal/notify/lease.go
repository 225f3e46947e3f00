package notify

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/task/pause"
)

// A lease has no date. Another server takes it after it has seen the same version for leaseTime, so clocks need not agree.
const (
	leaseTime = 5 * time.Second
	// usableTime is how long the holder relies on a lease, from before its write. The rest is a margin for the rates of clocks.
	usableTime = 4 * time.Second
	renewEvery = time.Second
	// writeTime bounds the writes that must not be cut off when the server stops.
	writeTime = 2 * time.Second
)

// leaseValue is the stored form of a lease. It also tells the other servers how delivery is going.
type leaseValue struct {
	Holder  string `json:"holder,omitempty"` // "" after a release
	Problem string `json:"problem,omitempty"`
}

func readLease(q *store.Queue) (v leaseValue) {
	_ = json.Unmarshal(q.Lease, &v) // a queue without a readable lease is free
	return v
}

// A lease is the right to deliver one queue.
type lease struct {
	queues       store.Queues
	queue, owner string
	version      store.Version
	problem      atomic.Pointer[string]
	until        atomic.Pointer[time.Time]
}

// write does not end with ctx, because an unknown outcome would lose the version.
func (l *lease) write(ctx context.Context, holder string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTime)
	defer cancel()
	until := time.Now().Add(usableTime)
	value, _ := json.Marshal(leaseValue{Holder: holder, Problem: *l.problem.Load()}) // strings always encode
	version, err := l.queues.SetLease(ctx, l.queue, l.version, value)
	if err == nil {
		l.version = version
		l.until.Store(&until)
	}
	return err
}

// remaining is not positive after the lease has ended. A process that was suspended sees that before its timer fires.
func (l *lease) remaining() time.Duration { return time.Until(*l.until.Load()) }

// hold takes the lease, runs work, and releases the lease. The context of work ends when the lease is lost.
func (l *lease) hold(ctx context.Context, work func(context.Context)) {
	if l.write(ctx, l.owner) != nil { // another server was faster, or the worker will report the store's failure
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	expiry := time.AfterFunc(l.remaining(), cancel)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for pause.For(ctx, renewEvery) {
			if err := l.write(ctx, l.owner); err == nil {
				expiry.Reset(l.remaining())
			} else if errors.Is(err, store.ErrConflict) {
				cancel()
			}
		}
	})
	work(ctx)
	cancel()
	renewing.Wait()
	expiry.Stop()
	_ = l.write(ctx, "") // without it the next server waits for leaseTime
}
