package raftstore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"weed/internal/task/pause"
	"weed/internal/wire"
)

// Heartbeats need no disk, so a leader whose disk hangs would lead forever. It can't hand over either, because Raft's main loop is the
// one that waits. So such a leader falls silent for the rest of its term, and the others elect a new leader. For Raft that is a partition,
// which is always safe. A write that was stuck completes later, as an entry of a deposed leader.

var errSteppedDown = errors.New("this leader has stepped down")

// office decides whether this server is fit to lead, and ends its term if it is not.
type office struct {
	part
	silenced   atomic.Uint64 // the term in which this server has stepped down
	ledAt      atomic.Int64  // when a leader was last known, in ns after began
	aloneUntil atomic.Int64  // see isRegrouping, in ns after began
	began      time.Time
	stall      atomic.Pointer[chan struct{}] // see Stalled
	abandoned  atomic.Int32                  // calls into Raft that have not returned, and that nobody waits for
}

func newOffice(p part) *office {
	o, stall := &office{part: p, began: time.Now()}, make(chan struct{})
	o.stall.Store(&stall)
	return o
}

// setStalled closes the channel of Stalled, or replaces a closed channel. It has one caller at a time.
func (o *office) setStalled(stalled bool) {
	switch now := *o.stall.Load(); {
	case stalled && !isClosed(now):
		close(now)
	case !stalled && isClosed(now):
		next := make(chan struct{})
		o.stall.Store(&next)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Stalled returns a channel that is closed while the disk hangs, or while this server steps down. Whatever waits for a commit here may
// then wait forever.
func (s *Store) Stalled() <-chan struct{} { return *s.office.stall.Load() }

// Trouble is Member.Trouble of this server. It never waits for the disk.
func (s *Store) Trouble() string {
	if trouble := s.diskTrouble(); trouble != "" || !s.attendance.stuck.Load() {
		return trouble
	}
	return stuckText
}

// DiskWorks reports whether the disk takes writes, as far as is known.
func (s *Store) DiskWorks() bool { return s.health.files.Status().State.Writable() }

// DiskIsBroken reports whether the disk is read-only, has failed or is missing.
func (s *Store) DiskIsBroken() bool { return s.health.status().State.Broken() }

func (s *Store) diskTrouble() string {
	if trouble := s.health.trouble(); trouble != "" {
		return trouble
	}
	if err := s.Damage(); err != nil {
		return fmt.Sprintf("has a damaged log (%v): %s", err, s.words.damaged)
	}
	return ""
}

// isSilenced reports whether Raft still believes that it leads, although this server has stepped down.
func (o *office) isSilenced() bool {
	return o.store.raft.State() == raft.Leader && o.store.raft.CurrentTerm() == o.silenced.Load()
}

// watchOffice keeps Stalled up to date, and has a troubled leader step down, until ctx ends.
func (o *office) watchOffice(ctx context.Context) {
	for next := time.Now(); ; {
		o.setStalled(o.store.health.stalls() || o.isSilenced())
		if _, led := o.store.Leader(); led {
			o.ledAt.Store(int64(time.Since(o.began)))
		}
		if o.store.IsLeader() && o.store.diskTrouble() != "" && time.Until(next) <= 0 {
			o.stepDown(ctx)
			next = time.Now().Add(o.cfg.Timeouts.Heartbeat)
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-pause.Tick(o.tick()):
		}
	}
}

// stepDown ends this server's term, if the others are better off without it.
func (o *office) stepDown(ctx context.Context) {
	term := o.store.Term()
	if !o.othersHaveDisks(ctx) {
		return
	}
	// If all members share a device, the others have passed because it has just come back. The watch needs a tick to learn that.
	select {
	case <-ctx.Done():
		return
	case <-time.After(o.cfg.Timeouts.Heartbeat * 2 / 5):
	}
	trouble := o.store.diskTrouble()
	if trouble == "" || !o.store.IsLeader() || o.store.Term() != term {
		return
	}
	o.silenced.Store(term)
	o.store.confirmed.renounce()
	o.setStalled(true)
	o.store.announce()
	o.logger.Warn("raft: this leader steps down, because it "+trouble, "self", o.cfg.ID) // last: the log may be on that disk
}

// othersHaveDisks reports whether the other voters that can write right now are a majority.
func (o *office) othersHaveDisks(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, o.cfg.Timeouts.Heartbeat)
	defer cancel()
	voters, _ := o.store.voters()
	var able atomic.Int32
	var calls sync.WaitGroup
	for _, id := range voters {
		if id == o.cfg.ID {
			continue
		}
		calls.Go(func() {
			// An earlier release does not know the request. It responds, and that has to do.
			reply, err := o.store.messenger.ask(ctx, id, opProbe)
			if (err == nil || wire.IsUnknownProbe(reply.Error)) && reply.Stage != stageEmpty && !reply.Sick {
				able.Add(1)
			}
		})
	}
	calls.Wait()
	return int(able.Load()) > len(voters)/2
}

// shouldNotLead reports whether this server has a bad disk, and leaves an election to a voter with a good disk. If no leader comes of that,
// this server may have the only complete log. It then stands, passes its log on, and steps down again.
func (o *office) shouldNotLead() bool {
	leaderless := time.Since(o.began) - time.Duration(o.ledAt.Load())
	if o.store.diskTrouble() == "" || leaderless > sickTime*o.cfg.Timeouts.Heartbeat {
		return false
	}
	return o.store.started.Load() != nil && len(o.fitHeirs()) > 0
}

// fitHeirs returns the other voters that respond and have no trouble.
func (o *office) fitHeirs() (ids []string) {
	for _, m := range o.store.Members() {
		if m.ID != o.cfg.ID && m.Voter && m.isFit() {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// handOver transfers leadership to the most advanced voter. Raft does not know which voters are unfit, so then the choice is made here.
func (o *office) handOver() error {
	voters, _ := o.store.voters()
	if fit := o.fitHeirs(); len(fit) > 0 && len(fit) < len(voters)-1 {
		return o.store.raft.LeadershipTransferToServer(raft.ServerID(fit[0]), raft.ServerAddress(fit[0])).Error()
	}
	return o.store.raft.LeadershipTransfer().Error()
}

// stallError is the error of a call that Stalled has ended.
func (o *office) stallError() error {
	if trouble := o.store.diskTrouble(); trouble != "" {
		return errors.New(o.cfg.ID + " " + trouble)
	}
	return errSteppedDown
}

// UnlessHung runs do, which may use the disk of Dir. If that disk hangs, it returns an error, and leaves do running.
func (s *Store) UnlessHung(do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	tick := time.NewTicker(s.cfg.Timeouts.Heartbeat / 2)
	defer tick.Stop()
	for stalled := 0; stalled < 2; {
		select {
		case err := <-done:
			return err
		case <-tick.C:
		}
		if stalled++; !s.health.stalls() {
			stalled = 0
		}
	}
	return fmt.Errorf("%s: %w", s.health.dir, errLeftOpen)
}

var errLeftOpen = errors.New("the disk does not respond, so its files were not closed: nothing that was acknowledged is lost")
