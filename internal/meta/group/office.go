package group

import (
	"context"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/meta/forward"
	"weed/internal/task/pause"
	"weed/raftstore"
)

const drainTime = time.Second // how long a leader waits for its operations before it hands over

// office admits operations while a member leads.
type office struct {
	raft     *raftstore.Store
	lease    atomic.Pointer[lease]
	renewing chan struct{} // holds a token while the lease is renewed
	inFlight atomic.Int64
	closers  atomic.Int32 // reasons to admit nothing
}

// lease is a time in which no other member can lead.
type lease struct {
	term  uint64
	until time.Time
}

func newOffice(r *raftstore.Store) *office { return &office{raft: r, renewing: make(chan struct{}, 1)} }

func (o *office) isOpen() bool { return o.closers.Load() == 0 && o.raft.IsLeader() }

func (o *office) hasLease() bool {
	l := o.lease.Load()
	return l != nil && l.term == o.raft.Term() && time.Until(l.until) > 0
}

// enter succeeds if this member is the only leader, and has applied every acknowledged commit. An operation may then take any time: it sees that state
// or a later committed one, and Raft decides on its changes.
func (o *office) enter(ctx context.Context) error {
	if !o.isOpen() {
		return forward.ErrNotLeader
	}
	for !o.hasLease() {
		if err := o.renew(ctx); err != nil {
			return err
		}
	}
	// A handover ends the lease early. It begins only after close, so this check comes after that of the lease.
	if o.inFlight.Add(1); !o.isOpen() {
		o.leave()
		return forward.ErrNotLeader
	}
	return nil
}

func (o *office) leave() { o.inFlight.Add(-1) }

func (o *office) renew(ctx context.Context) error {
	select {
	case o.renewing <- struct{}{}:
		defer func() { <-o.renewing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !o.isOpen() {
		return forward.ErrNotLeader
	}
	if o.hasLease() {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx) // only a call that can end notices a disk that hangs
	defer cancel()
	term, since := o.raft.Term(), time.Time{}
	err := o.raft.Ready(ctx)
	if err == nil {
		since, err = o.raft.VerifyLeader(ctx)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil && o.raft.IsLeader() && o.raft.Trouble() != "": // no other member is better off, so there is nobody else to ask
		return store.ErrUnavailable
	case err != nil || term != o.raft.Term():
		return forward.ErrNotLeader
	}
	o.lease.Store(&lease{term, since.Add(o.raft.Lease())})
	return nil
}

// close admits no more operations, and waits briefly for those in flight. Their outcome would be unknown after a handover.
func (o *office) close() {
	o.closers.Add(1)
	for began := time.Now(); o.inFlight.Load() > 0 && time.Since(began) < drainTime; {
		pause.For(context.Background(), time.Millisecond)
	}
}

// reopen undoes one close.
func (o *office) reopen() {
	o.renewing <- struct{}{}
	o.lease.Store(nil)
	<-o.renewing
	o.closers.Add(-1)
}
