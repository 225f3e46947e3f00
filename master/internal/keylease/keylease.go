package keylease

import (
	"context"
	"sync"
	"sync/atomic"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/raftstore"
)

// KeyBlock is the number of keys leased at once: at 100,000 assigns a second, Raft is asked less than twice.
const KeyBlock = 1 << 16

// block is a range of keys that this leader may hand out.
type block struct {
	next atomic.Uint64 // the next key; above last when used up
	last uint64
	half uint64 // the key at which the next block is leased
}

func newBlock(first, last uint64) *block {
	b := &block{last: last, half: first + (last-first)/2}
	b.next.Store(first)
	return b
}

// take returns the first of n consecutive keys. If the block has fewer keys, ok is false and those keys are lost.
func (b *block) take(n uint64) (first uint64, ok bool) {
	end := b.next.Add(n)
	return end - n, end-1 <= b.last
}

// frontier returns the lowest key that may still be handed out, from this block or a later one.
func (b *block) frontier() uint64 { return min(b.next.Load(), b.last+1) }

// Lease hands out needle keys from blocks that are leased through Raft. So no key is handed out twice, even after a crash. Taking a key
// costs an atomic addition.
type Lease struct {
	ctx     context.Context // of the term
	machine *state.Machine
	lease   func(ctx context.Context, count uint64) (state.KeyRange, error)
	lift    func(ctx context.Context, above blob.Key) error
	refills async.Flights[struct{}]

	current atomic.Pointer[block]

	mu    sync.Mutex // guards spare, and the replacement of current
	spare *block     // leased, higher than current; nil when there is none
}

// New returns the lease of a term, without any keys yet.
func New(ctx context.Context, jobs *async.Jobs, machine *state.Machine, store *raftstore.Store) *Lease {
	k := &Lease{
		ctx: ctx, machine: machine,
		lease: func(ctx context.Context, count uint64) (state.KeyRange, error) {
			return node.Propose(ctx, store, state.LeaseKeys(count))
		},
		lift: func(ctx context.Context, above blob.Key) error {
			_, err := node.Propose(ctx, store, state.RaiseKeys(above))
			return err
		},
	}
	k.refills.Jobs = jobs
	k.current.Store(newBlock(1, 0)) // used up
	return k
}

// Take returns the first of n consecutive keys, n >= 1. It waits for Raft only when both blocks are used up.
func (k *Lease) Take(n uint64) (blob.Key, error) {
	if n > KeyBlock/4 {
		r, err := k.lease(k.ctx, n)
		return r.First, err
	}
	for {
		b := k.current.Load()
		if first, ok := b.take(n); ok {
			if first <= b.half && b.half < first+n {
				k.refills.Start(struct{}{}, k.refill)
			}
			return blob.Key(first), nil
		}
		if k.advance(b) {
			continue
		}
		if err := k.refills.Start(struct{}{}, k.refill).Wait(k.ctx); err != nil {
			return 0, err
		}
	}
}

// advance replaces a used-up block with the spare block. It returns false if there is no spare.
func (k *Lease) advance(used *block) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.current.Load() != used {
		return true // another caller has replaced the block
	}
	if k.spare == nil {
		return false
	}
	k.current.Store(k.spare)
	k.spare = nil
	return true
}

// refill leases a spare block unless there is one.
func (k *Lease) refill() error {
	k.mu.Lock()
	have := k.spare != nil
	k.mu.Unlock()
	if have {
		return nil
	}
	r, err := k.lease(k.ctx, KeyBlock)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.spare = newBlock(uint64(r.First), uint64(r.Last))
	return nil
}

// Raise is called when a volume server holds the key above. After Raise returns, only higher keys are handed out.
// A key outside the sequence is ignored.
func (k *Lease) Raise(above blob.Key) error {
	if above > state.MaxKey || uint64(above) < k.current.Load().frontier() {
		return nil
	}
	if above > k.machine.LastKey() {
		if err := k.lift(k.ctx, above); err != nil {
			return err
		}
	}
	// A refill that began before the sequence was raised may still be about to set spare.
	if err := k.settleRefill(); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.current.Store(k.current.Load().above(uint64(above)))
	if k.spare != nil {
		if k.spare = k.spare.above(uint64(above)); k.spare.next.Load() > k.spare.last {
			k.spare = nil
		}
	}
	return nil
}

// settleRefill waits for the refill in flight, or starts a refill and waits for it.
func (k *Lease) settleRefill() error {
	return k.refills.Start(struct{}{}, k.refill).Wait(k.ctx)
}

// above closes a block, and returns a new block with the remaining keys that are higher than key.
func (b *block) above(key uint64) *block {
	next := b.next.Swap(b.last + 1) // nobody takes from the old block any more
	return newBlock(min(max(next, key+1), b.last+1), b.last)
}
