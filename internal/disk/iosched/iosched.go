// Package iosched shares one disk between clients and work in the background.
//
// Background work reads and writes in pieces, and calls Wait before each piece. A piece starts when the disk has no call in flight and no
// higher class wants the disk. So clients come first, and an idle disk works at full speed. A disk that stays busy still gives each class
// its share.
//
// A job that goes through a whole file calls Run instead, so that jobs take turns after several pieces, and not after each piece.
//
// Invariants:
//   - Clients never wait in this package, and do not call it. Every call in flight that a waiter sees counts as a client's call.
//   - Nothing is held between two calls of Wait. A job that is stuck in the network or in the disk holds up no other job.
//   - Wait returns within maxWait, whatever the disk does. A run waits for other runs for maxQueue at most.
package iosched

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Class is the priority of background work. The zero value is the lowest.
type Class uint8

// The classes.
const (
	Upkeep Class = iota // scrub, vacuum, encoding, and moves between disks
	Repair              // a copy or a shard is being created from the others
	Urgent              // a repair of data that the next failure would destroy
	classes
)

var names = [classes]string{"upkeep", "repair", "urgent"}

func (c Class) String() string { return names[c] }

// ParseClass is the inverse of String. It returns Upkeep and false for any other text.
func ParseClass(name string) (Class, bool) {
	i := slices.Index(names[:], name)
	return Class(max(i, 0)), i >= 0
}

// PieceBytes returns how much the class should read at once. A client waits for one piece at most. A larger piece spends less of its time
// on the seek, and gets more of a disk that has a long queue.
func (c Class) PieceBytes() int { return [classes]int{1 << 20, 4 << 20, 8 << 20}[c] }

// shares are the inverses of the parts of a saturated disk that the classes get.
var shares = [classes]int{8, 4, 2}

const (
	// slowestRate is the transfer rate of a spinning disk, in bytes per second.
	slowestRate = 150 << 20
	// maxWait is well below the time after which a primary sends unacknowledged bytes again.
	maxWait = 250 * time.Millisecond
	// maxQueue is enough for the runs of about 30 jobs on an idle disk.
	maxQueue = 2 * time.Second
	// lookEvery is how often a waiter looks at the disk.
	lookEvery = time.Millisecond
	// linger is how long a class keeps lower classes away after its piece has started. It covers the job's round trips over the network.
	linger = 100 * time.Millisecond
	// leastPieceBytes is how much the small calls of a class add up to before one of them waits. The kernel has read that much ahead, so
	// the time of a small call says nothing about the disk.
	leastPieceBytes = 128 << 10
)

// Scheduler schedules the background work of one disk. Its methods may be called concurrently.
type Scheduler struct {
	busy    func() bool
	running [classes]chan struct{} // semaphores of Run

	mu      sync.Mutex // guards classes
	classes [classes]class
}

type class struct {
	waiting int
	small   int           // bytes of the calls since the latest piece
	started time.Time     // of the latest piece
	forced  bool          // that piece has started on a busy disk
	took    time.Duration // about the longest of the last pieces
}

// New returns the scheduler of a disk. busy reports whether any call to the disk is in flight, and must not block.
func New(busy func() bool) *Scheduler {
	s := &Scheduler{busy: busy}
	for c := range s.running {
		s.running[c] = make(chan struct{}, 1)
	}
	return s
}

// Run calls do for each piece of a range of a file, in its turn. Clients may come between two pieces. Other runs of the class wait,
// because a seek costs as much as a piece. do must use nothing but the disk. The error is the context's, or the first error of do.
func (s *Scheduler) Run(ctx context.Context, c Class, offset, length int64, do func(offset, n int64) error) (err error) {
	select {
	case s.running[c] <- struct{}{}:
		defer func() { <-s.running[c] }()
	case <-time.After(maxQueue): // that run may be stuck at a bad sector
	case <-ctx.Done():
	}
	for end := offset + length; offset < end && err == nil; {
		n := min(int64(c.PieceBytes()), end-offset)
		if err = s.Wait(ctx, c, int(n)); err == nil {
			err = do(offset, n)
		}
		offset += n
	}
	return err
}

// Wait returns when a piece of so many bytes may be read or written. The error is the context's.
func (s *Scheduler) Wait(ctx context.Context, c Class, bytes int) error {
	t, waits := s.arrive(c, bytes)
	if !waits {
		return ctx.Err()
	}
	free := s.isFree(c)
	// A job that finds the disk free goes on at once. A waiter must find the disk free twice in a row. Otherwise it would slip into the
	// short gaps between the calls of a client or of another job, and each of those calls would cost a seek.
	for wasFree := false; ; {
		left := s.start(c, &t, free || ctx.Err() != nil)
		if left <= 0 {
			return ctx.Err()
		}
		time.Sleep(min(lookEvery, left))
		isFree := s.isFree(c)
		free, wasFree = isFree && wasFree, isFree
	}
}

// A ticket says when a piece starts on a busy disk: a period after the last piece of its class, but between earliest and latest.
type ticket struct {
	period           time.Duration
	earliest, latest time.Time
}

// arrive counts a waiter. It returns false for a call that is too small to wait.
func (s *Scheduler) arrive(c Class, bytes int) (ticket, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own, now := &s.classes[c], time.Now()
	if own.small += bytes; own.small < leastPieceBytes {
		return ticket{}, false
	}
	bytes, own.small = own.small, 0
	own.waiting++
	// The time since the last piece has started shows how fast the disk is. That time includes the wait in the disk's queue, for which the
	// class must not pay. So a piece never counts as slower than its transfer on a spinning disk. The last piece may be another job's, and
	// may have only just started, so a short time lowers the estimate slowly.
	own.took = min(max(now.Sub(own.started), own.took-own.took/8), time.Duration(bytes)*time.Second/slowestRate)
	t := ticket{period: own.took * time.Duration(shares[c]), earliest: now, latest: now.Add(maxWait)}
	if !own.forced {
		// The disk had time to spare a moment ago. Most bursts of requests end within two periods, and are not made longer.
		t.earliest = now.Add(2 * t.period)
	}
	return t, true
}

// start notes that a waiter's piece starts, or returns how long the piece still has to wait. All jobs of a class divide the class's share.
func (s *Scheduler) start(c Class, t *ticket, free bool) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := &s.classes[c]
	left := min(max(time.Until(t.earliest), time.Until(own.started.Add(t.period))), time.Until(t.latest))
	if left > 0 && !free {
		return left
	}
	own.waiting--
	own.started, own.forced = time.Now(), !free
	return 0
}

func (s *Scheduler) isFree(c Class) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.busy() && !slices.ContainsFunc(s.classes[c+1:], func(higher class) bool {
		return higher.waiting > 0 || time.Since(higher.started) < linger
	})
}
