package term

import (
	"context"
	"sync/atomic"
	"time"

	"weed/internal/task/pause"
	"weed/master/internal/async"
)

// A Lease says whether this master may decide.
type Lease struct {
	term     *Term
	number   uint64 // of Raft's term
	began    time.Time
	yielding atomic.Bool // leadership is being transferred, so nothing may be decided
	jobs     async.Jobs  // on real time, like the timeouts of Raft
	renewals async.Flights[struct{}]
	leaseEnd atomic.Int64 // nanoseconds after began until which no other master can lead
}

// Lasts reports whether this master has led without a break since the term began. A master that lost leadership and regained it, however
// quickly, must not use its old state.
func (l *Lease) Lasts() bool { return l.term.Store.IsLeader() && l.term.Store.Term() == l.number }

// holdsLease reports whether no other master can lead now. Raft's own state is not enough: a process that resumes after a pause takes a
// moment to learn that it was deposed. The lease runs on the monotonic clock. It starts when the requests were sent that a quorum has
// confirmed, so it ends before the followers' timeouts.
func (l *Lease) holdsLease() bool {
	if l.leaseRuns() {
		return true
	}
	ctx, cancel := context.WithTimeout(l.term.Ctx, l.term.Store.Lease())
	defer cancel()
	for range 2 { // a renewal that was already in flight may be too old
		if l.renewals.Start(struct{}{}, l.renewLease).Wait(ctx) != nil {
			return false
		}
		if l.leaseRuns() {
			return true
		}
	}
	return false
}

func (l *Lease) leaseRuns() bool { return time.Since(l.began) < time.Duration(l.leaseEnd.Load()) }

// renewLease asks a quorum whether this master leads. Only one call runs at a time. More calls would queue in Raft's main loop while it
// waits for the disk, and delay Raft's heartbeats.
func (l *Lease) renewLease() error {
	since, err := l.term.Store.VerifyLeader(l.term.Ctx)
	if err != nil {
		return err
	}
	l.leaseEnd.Store(int64(since.Sub(l.began) + l.term.Store.Lease()))
	return nil
}

// keepLease renews the lease before requests have to.
func (l *Lease) keepLease() {
	for {
		next := pause.Tick(max(l.term.Store.Lease()/4, time.Millisecond)) // a slow renewal is followed at once
		_ = l.renewals.Start(struct{}{}, l.renewLease).Wait(l.term.Ctx)   // a request retries the renewal and reports the error
		select {
		case <-l.term.Ctx.Done():
			return
		case <-next:
		}
	}
}

// Held reports whether this master may decide now.
func (l *Lease) Held() bool { return l.Lasts() && !l.yielding.Load() && l.holdsLease() }

// Yield stops all decisions, for a transfer of leadership. It returns false if another transfer is in progress.
func (l *Lease) Yield() bool { return l.yielding.CompareAndSwap(false, true) }

// Resume undoes Yield after a failed transfer.
func (l *Lease) Resume() {
	l.leaseEnd.Store(0) // the masters that confirmed the lease may have been asked for a vote
	l.yielding.Store(false)
}
