package replica

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/replica/link"
	"weed/replication"
	"weed/storage"
)

// Member is this server's part in the group of servers that hold a volume: what it is told by the others and by the clock, and
// how it stands. The volume's writer carries out what the group decides.
type Member struct {
	set *Set
	id  blob.VolumeID
	v   *Volume

	status    atomic.Pointer[replication.Status]
	uncoverer atomic.Int32 // tasks under way after which the group knows that it is not covered
	phase     atomic.Int32 // one of serving, released, retired
	left      sync.Once
	rest      atomic.Int32 // one of awake, resting, outside

	mu     sync.Mutex // guards inbox
	inbox  []delivery
	inTask func()
	tick   func()

	group *replication.Group // owned by the one that takes turns, but for Readable

	// Owned by the one that takes turns.
	spare    []delivery
	disk     disk
	renew    bool                // the log is to be fetched anew, once the others go on without it
	unsaved  bool                // what the group takes for kept is not
	failedAt replication.Instant // or when it was last tried to go on
	asking   bool
	expiring int // calls of Expire until somebody has waited long enough
}

// disk says whether the log can be written.
type disk int

const (
	writable disk = iota
	failed        // it can't, and the group does not know: the copy can still be read
	givenUp       // the group knows, and nothing that it wants to be written is any more
)

// The life of a member.
const (
	serving  = iota
	released // it answers no reads any more
	retired  // and its volume was closed
)

// How much of the clock a member needs.
const (
	awake   = iota // it is called at every tick
	resting        // a member that has nothing to do while it is in touch with the others
	outside        // no member, and nothing to do
)

// maxSpareDeliveries bounds the memory that is kept for messages.
const maxSpareDeliveries = 1 << 10

type delivery struct {
	from  replication.Server
	frame link.Frame
}

func decodeKept(text json.RawMessage) (kept replication.Durable, err error) {
	if len(text) > 0 {
		err = json.Unmarshal(text, &kept)
	}
	return kept, err
}

// join makes the volume one of a group while it serves: from one turn to the next the group decides. The error is
// storage.ErrClosed.
func (m *Member) join(kept replication.Durable, fresh bool) error {
	s, v := m.set, m.v
	m.inTask, m.tick = m.takeInbox, m.onTick
	m.expiring = int(s.cfg.GiveUp / (s.cfg.Lease / ticksPerLease))
	return v.await(func() error {
		m.group = replication.NewGroup(m.id, s.cfg.Self, s.leases, kept, replication.Origin(v.Origin()), v.log.End(), fresh, s.now())
		v.decider, v.fail = m.group, m.fail
		v.shared.Store(true)
		if v.Unwritable() != nil {
			m.disk = failed
		}
		m.freeze()
		m.publish()
		v.member.Store(m)
		v.carryOut(m.group.Tick(s.now()))
		m.giveWay()
		return nil
	})
}

// accepts returns whether an operation, or a put, may be appended now. ErrWait: it is to be asked for again after the next
// message; any other error is the answer to it.
func (v *Volume) accepts(puts bool) error {
	m := v.Member()
	if m != nil && m.v.evicted.Load() { // closing the volume answers those who wait
		return storage.ErrWait
	}
	if m != nil && m.disk != writable && m.alone() { // there is no other copy to go on with
		return fmt.Errorf("%w: %s", storage.ErrReadOnly, v.ReadOnly())
	}
	err := v.decider.Accepts(puts)
	if m == nil || !errors.Is(err, replication.ErrNotPrimary) {
		return err
	}
	if s := m.Status(); s.Role == replication.Follower && s.InSync {
		return err // so what was cut is decided: it is not in the log of this epoch
	}
	m.stir() // those who wait are not to wait for ever
	return storage.ErrWait
}

// isCurrent reports whether what is published here is all that was acknowledged anywhere.
func (v *Volume) isCurrent() bool {
	if m := v.Member(); m != nil {
		return m.Readable()
	}
	return v.decider.Readable(0)
}

// defersSync reports whether more of the batch has to arrive, or to be shipped, before the sync.
func (v *Volume) defersSync() bool {
	m := v.Member()
	return m != nil && m.group.DefersSync()
}

func (v *Volume) now() replication.Instant {
	if m := v.Member(); m != nil {
		return m.set.now()
	}
	return 0 // a replication.Alone needs no clock
}

// Volume returns the volume's id.
func (m *Member) Volume() blob.VolumeID { return m.id }

// Look returns how the copy stands now.
func (m *Member) Look() replication.Status {
	s := m.Status() // all that is known of a closed volume
	_ = m.v.await(func() error { s = m.group.Status(); return nil })
	return s
}

// Status returns the copy's standing, without its lengths and learners: those are of when the standing last changed. The length
// is also renewed before the masters are asked for a configuration.
func (m *Member) Status() replication.Status { return *m.status.Load() }

// deliver queues a message for the group. It reports whether that is the first, so that the group is to be called.
func (m *Member) deliver(from replication.Server, f link.Frame) (first bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inbox = append(m.inbox, delivery{from, f})
	return len(m.inbox) == 1
}

func (m *Member) takeInbox() {
	m.mu.Lock()
	taken := m.inbox
	m.inbox = m.spare[:0]
	m.mu.Unlock()
	now := m.set.now()
	for i := range taken {
		d := &taken[i]
		if !m.v.evicted.Load() {
			m.v.carryOut(m.group.Receive(d.from, d.frame.Message, now))
		}
		d.frame.Release()
	}
	clear(taken)
	if m.spare = taken; cap(taken) > maxSpareDeliveries {
		m.spare = nil
	}
}

func (m *Member) onTick() {
	if m.v.evicted.Load() {
		return
	}
	m.recover()
	m.freeze()
	m.v.carryOut(m.group.Tick(m.set.now()))
	m.giveWay()
	if wait := m.group.Due() - m.set.now(); wait > 0 && wait < m.set.cfg.Lease/ticksPerLease {
		time.AfterFunc(wait, func() { m.v.Post(m.tick) }) // reads may wait for it
	}
	m.v.expire(m.expiring)
	m.v.log.Flush(true)
	switch {
	case m.v.waits() || m.disk != writable || m.asking || !m.group.Quiet():
	case m.Status().Role == replication.Outside:
		m.rest.Store(outside)
	default:
		m.rest.Store(resting)
	}
}

// needsTick reports whether the group is to look at the clock. It may be called concurrently with all else.
func (m *Member) needsTick(now replication.Instant) bool {
	if m.phase.Load() == retired {
		return false
	}
	switch m.rest.Load() {
	case resting:
		return !m.group.InTouch(now)
	case outside:
		return false
	}
	return true
}

// retire ends the part of a copy whose volume was closed. It stays where it is, so that nobody takes the volume for one
// without copies when it is opened again, until that has a replica.
func (m *Member) retire() {
	m.phase.Store(retired)
	m.leave()
}

// leave has the copy claim nothing and answer no reads any more.
func (m *Member) leave() {
	m.phase.CompareAndSwap(serving, released)
	if m.v.evicted.Load() { // the set ends its promises, and another copy may have made new ones since
		return
	}
	m.left.Do(func() {
		if !m.v.Post(m.group.Leave) {
			m.v.Stop() // waits for the last turn: nobody else calls the group then
			m.group.Leave()
		}
	})
}

// stir ends a rest.
func (m *Member) stir() {
	if m.rest.Load() != awake {
		m.rest.Store(awake)
	}
}

// uncovered makes reads wait at once until the group knows that another server promises it nothing.
func (m *Member) uncovered(by replication.Server) {
	m.uncoverer.Add(1) // and for ever if the volume is closed
	m.v.Post(func() {
		m.v.carryOut(m.group.Uncovered(by, m.set.now()))
		m.uncoverer.Add(-1)
	})
}

// Configured tells the replica of a configuration that the masters have.
func (m *Member) Configured(c replication.Config) {
	if c.Epoch > m.Status().Config.Epoch {
		m.v.Post(func() { m.adopt(c) })
	}
}

// adopt is Configured in a turn.
func (m *Member) adopt(c replication.Config) {
	m.freeze() // a member that rests has not noticed its broken disk
	m.v.carryOut(m.group.Configured(c, m.set.now()))
}

// Change orders the primary to change who holds the volume: to add a server, take that order back, drop a member
// or let another one lead; "" for what is not asked for. The error is replication.ErrNotPrimary, storage.ErrReadOnly or
// storage.ErrClosed.
func (m *Member) Change(add, forget, drop, lead replication.Server) error {
	if add != "" && m.v.LostEnd() {
		return errLostEnd
	}
	return m.v.await(func() error {
		m.freeze()
		now := m.set.now()
		order := func(to replication.Server, give func(replication.Server, replication.Instant) ([]replication.Effect, error)) error {
			if to == "" {
				return nil
			}
			effects, err := give(to, now)
			m.v.carryOut(effects)
			return err
		}
		if forget != "" {
			m.group.Forget(forget)
		}
		return errors.Join(order(add, m.group.Learn), order(lead, m.group.HandOver), order(drop, m.group.Drop))
	})
}

// Readable reports whether a blob that is looked up after the call, and after Volume.Settled, may be answered: it
// finds all that was acknowledged before. To have looked it up before the call is no good: the copy may have caught
// up in between.
func (m *Member) Readable() bool {
	return m.uncoverer.Load() == 0 && m.phase.Load() == serving && m.group.Readable(m.set.now())
}

// AwaitEpoch waits until the copy knows a configuration of at least an epoch; false if that takes longer than within.
func (m *Member) AwaitEpoch(epoch uint64, within time.Duration) bool {
	return m.await(within, func() bool { return m.Status().Config.Epoch >= epoch })
}

// WhileMember returns a context that ends soon after a server has been left out of the group, or with end.
func (m *Member) WhileMember(parent context.Context, s replication.Server) (ctx context.Context, end func()) {
	ctx, cancel := context.WithCancel(parent)
	step := m.set.cfg.Lease / ticksPerLease
	watch := time.AfterFunc(step, func() { // most calls are over before that, and cost no goroutine
		defer cancel()
		for slices.Contains(m.Status().Config.Members, s) {
			select {
			case <-time.After(step):
			case <-ctx.Done():
				return
			}
		}
	})
	return ctx, func() {
		watch.Stop()
		cancel()
	}
}

// waitStep is how often a read that waits for a lease looks again.
const waitStep = 10 * time.Millisecond

// Await waits until the copy is readable; false if that takes longer than within, or this server has no part in
// the volume.
func (m *Member) Await(within time.Duration) bool {
	return m.await(within, func() bool { return m.Readable() || m.Status().Role == replication.Outside }) && m.Readable()
}

func (m *Member) await(within time.Duration, done func() bool) bool {
	look := time.NewTicker(waitStep)
	defer look.Stop()
	for end := time.Now().Add(within); !done(); <-look.C {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}
