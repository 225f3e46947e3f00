package replica

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weed/replication"
	"weed/storage"
	"weed/storage/upkeep"
)

// Volume is a volume that this server has: its log with what readers need, and the only writer to that log. Methods may be
// called concurrently, unless they say otherwise.
type Volume struct {
	*storage.Volume
	*upkeep.Keeper
	lent
	gather      gather
	member      atomic.Pointer[Member]
	record      atomic.Pointer[replication.Config]
	shared      atomic.Bool  // others decide, too: this need not be the only copy
	flying      atomic.Bool  // flight is not nil, for those that queue something
	evicted     atomic.Bool  // see Set.Evict: whatever its group decides from now on has no effect
	joinsLate   atomic.Bool  // see Set.Join
	renewable   atomic.Bool  // see AllowRenewal
	confirmed   atomic.Bool  // see ConfirmColumn
	movingUntil atomic.Int64 // an Instant until which its member keeps its promises without a writer: see Set.Move
	unflushed   atomic.Bool  // checksums of the only copy wait for the clock

	enabled    context.Context //nolint:containedctx // see Disabled
	endEnabled context.CancelFunc

	wake    chan struct{} // capacity 1
	stopped chan struct{} // closed when run has ended

	mu       sync.Mutex // guards what follows
	waiting  []*operation
	tasks    []func()
	repairs  []*Repairs
	turns    turns
	held     int // length of queue when nobody takes turns
	closed   bool
	disabled bool // its disk is broken, and its turn may be stuck

	// Owned by the one that takes turns.
	log       *storage.Log
	decider   Decider
	fail      func(error)  // is called when the disk does not take what is to be written
	queue     []*operation // taken from waiting, to be decided in this order
	doubted   []*operation // refused, though it may turn out otherwise: see launch
	flight    *flight      // nil if all that was appended here is decided
	unsynced  unsynced
	unsettled bool // nothing has been said of the last append to those that settle is for
	settler   *time.Timer
	settling  bool // settler runs
	truncated bool // there may be operations in queue that were in the log
	helped    bool // the turn is that of somebody who does not wait for a sync

	// Memory for the next batch.
	flightMemory flight
	spareTasks   []func()
	changes      []*storage.Change
}

// unsynced says what the disk has of the end of the log.
type unsynced int

const (
	nothing unsynced = iota // all is as durable as the policy asks for, and the decider knows
	written                 // there are bytes that the decider does not know to be durable
	toSync                  // and they are to be synced whatever the policy
)

// Serve makes the writer of a volume of one copy, which needs neither masters nor other servers. It ends with its Close
// or Stop. A Set does so for its volumes, and has those join their groups that have other copies.
func Serve(v *storage.Volume) *Volume {
	w := newVolume(v)
	w.decider, w.fail = replication.Alone{}, w.withdraw
	go w.run()
	return w
}

// ServeUnder is Serve with another decider. failed is called when the disk does not take what is to be written.
func ServeUnder(d Decider, failed func(error), v *storage.Volume) *Volume {
	w := newVolume(v)
	w.decider, w.fail = d, failed
	w.shared.Store(true)
	go w.run()
	return w
}

func newVolume(v *storage.Volume) *Volume {
	w := &Volume{Volume: v, wake: make(chan struct{}, 1), stopped: make(chan struct{})}
	w.gather.limit = maxGather
	w.enabled, w.endEnabled = context.WithCancel(context.Background())
	w.log, w.Keeper = v.Log(), upkeep.New(v, w.Exclusive, w.mayCompact)
	return w
}

// Member returns this server's part in the group of servers that hold the volume, nil if it has the only copy.
func (v *Volume) Member() *Member { return v.member.Load() }

// Record returns what the masters have on record of a volume of one copy; the zero Config if nobody has said so.
func (v *Volume) Record() replication.Config {
	if c := v.record.Load(); c != nil {
		return *c
	}
	return replication.Config{}
}

// SetRecord takes down what Record returns. It reports whether the epoch is another one than before.
func (v *Volume) SetRecord(c replication.Config) (changed bool) {
	old := v.record.Swap(&c)
	return old == nil || old.Epoch != c.Epoch
}

// HasHistory reports whether the log has been written in an epoch of a group, or aligned with such a log.
func (v *Volume) HasHistory() bool {
	history, _ := v.StoredHistory()
	return len(history) > 0
}

// stored is what a member stores beside its log.
type stored struct {
	replication.Durable
	// Cluster is the id of the cluster in which the copy was last a member. Epochs and offsets alone may be the same in another cluster.
	Cluster string `json:"cluster,omitempty"`
}

// StoredHistory returns the stored history of the log, and the id of the cluster in which the copy was last a member. Either may be empty.
func (v *Volume) StoredHistory() (history replication.History, cluster string) {
	var k stored
	if json.Unmarshal(v.Kept(), &k) != nil {
		return nil, ""
	}
	return k.History, k.Cluster
}

// mayCompact returns why the log may not be compacted up to an offset now. It is called in a turn.
func (v *Volume) mayCompact(floor int64) error {
	if !v.shared.Load() && (v.Placement().Copies() > 1 || v.Kept() != nil) {
		return storage.ErrSeveralCopies
	}
	return v.decider.MayCompact(floor)
}

// Exclusive lends the log to a function, in a turn. The error is that function's, or storage.ErrClosed.
func (v *Volume) Exclusive(do func(*storage.Log) error) error {
	return v.await(func() error {
		before := v.Origin()
		err := do(v.log)
		if now := v.Origin(); now != before {
			v.decider.Compacted(replication.Origin(now))
		}
		if errors.Is(err, storage.ErrHalfSwapped) {
			v.fail(err)
		}
		return err
	})
}

// Close decides what is queued, ends the writer, and closes the volume's files.
func (v *Volume) Close() error {
	v.Stop()
	return v.Volume.Close()
}
