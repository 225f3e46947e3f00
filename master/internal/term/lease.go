package term

import (
	"context"
	"sync/atomic"
	"time"

	"weed/master/internal/async"
)

// A Lease says whether this master may decide.
type Lease struct {
	term     *Term
	number   uint64 // of Raft's term
	Began    time.Time
	yielding atomic.Bool // leadership is being handed over: nothing is decided any more
	renewals async.Flights[struct{}]
	leaseEnd atomic.Int64 // nanoseconds after began until which no other master can lead
}

// Lasts reports whether this master has led ever since the term began. One that lost its leadership and got it
// back, in no time that anyone noticed, may not go on with what it knew.
func (l *Lease) Lasts() bool { return l.term.Store.IsLeader() && l.term.Store.Term() == l.number }

// holdsLease reports whether no other master can lead now. Raft's own word is not enough: a process that was
// stopped for a while and goes on takes a moment to learn that it was deposed. The lease counts, on the
// monotonic clock, from the moment at which the requests were sent that a majority has answered, so it ends before theirs.
func (l *Lease) holdsLease() bool {
	if l.leaseRuns() {
		return true
	}
	ctx, cancel := context.WithTimeout(l.term.Ctx, l.term.Store.Lease())
	defer cancel()
	for range 2 { // what others have asked a while ago may come too late
		if l.renewals.Start(struct{}{}, l.renewLease).Wait(ctx) != nil {
			return false
		}
		if l.leaseRuns() {
			return true
		}
	}
	return false
}

func (l *Lease) leaseRuns() bool { return time.Since(l.Began) < time.Duration(l.leaseEnd.Load()) }

// renewLease asks a majority whether this master leads. One call at a time is enough, and all that Raft's main
// loop should have to take: the calls that wait while it waits for the disk are in the way of its heartbeats.
func (l *Lease) renewLease() error {
	since, err := l.term.Store.VerifyLeader(l.term.Ctx)
	if err != nil {
		return err
	}
	l.leaseEnd.Store(int64(since.Sub(l.Began) + l.term.Store.Lease()))
	return nil
}

// keepLease renews the lease before requests have to.
func (l *Lease) keepLease() {
	tick := time.NewTicker(max(l.term.Store.Lease()/4, time.Millisecond))
	defer tick.Stop()
	for {
		_ = l.renewals.Start(struct{}{}, l.renewLease).Wait(l.term.Ctx) // requests try again and say so
		select {
		case <-l.term.Ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Held reports whether this master may decide now.
func (l *Lease) Held() bool { return l.Lasts() && !l.yielding.Load() && l.holdsLease() }

// Yield stops all decisions, for a transfer of leadership. It reports false if another transfer is under way.
func (l *Lease) Yield() bool { return l.yielding.CompareAndSwap(false, true) }

// Resume undoes yield after a transfer that has failed.
func (l *Lease) Resume() {
	l.leaseEnd.Store(0) // the masters that confirmed the lease may have been asked for a vote
	l.yielding.Store(false)
}
