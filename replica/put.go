package replica

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/replication"
	"weed/storage"
)

// This file is the way of a put or a delete from its caller to the disk and back, for one copy as for several:
//
//	Put         lays the record out
//	do          queues it; the caller takes the next turn itself if nobody else does (turns.go)
//	appendNext  1. asks the decider whether it may   2. writes a batch at the end of the log   3. ships it
//	persist     4. syncs
//	publish     5. when the decider says that it is committed: readers find it, and the callers are answered

// Put appends a needle and waits until it is durable, as the policy says, on all copies. It sets n.Checksum and, in volumes
// of version 3, n.AppendAtNs; n and what it points to must not change until Put returns. There is no context: an append that
// has begun can't be called back.
//
// Errors: ErrCookie, ErrReadOnly (with the cause), ErrFull, ErrNoSpace, ErrTooLarge, ErrClosed, or the disk's. After any of
// them the needle is not readable, neither now nor after a restart, and a needle that it would have replaced still is. With
// several copies also replication.ErrNotPrimary, ErrCopies, ErrUnsettled, which say the same, and ErrOutcomeUnknown.
func (v *Volume) Put(n *storage.Needle) error { return v.PutWith(n, PutOptions{}) }

// PutDurable is Put with a sync of all copies, whatever their policy.
func (v *Volume) PutDurable(n *storage.Needle) error { return v.PutWith(n, PutOptions{Durable: true}) }

// PutOptions say how a needle is put.
type PutOptions struct {
	Durable bool // see PutDurable
	Begun   bool // see storage.Change
}

// PutWith is Put with options.
func (v *Volume) PutWith(n *storage.Needle, opts PutOptions) error {
	_, err := v.Replace(n, opts)
	return err
}

// Replace is PutWith that also returns the chunk manifest that the needle has replaced, or nil. Such a put is synced on all copies,
// whatever their policy. So the caller may delete the chunks, because no crash brings the manifest back.
func (v *Volume) Replace(n *storage.Needle, opts PutOptions) (manifest *storage.Blob, _ error) {
	if err := v.CheckPutOf(n.Key, opts.Begun); err != nil {
		return nil, err
	}
	op := operations.Get().(*operation)
	defer op.release()
	if err := v.PreparePut(&op.Change, n); err != nil {
		return nil, err
	}
	op.durable, op.Begun = opts.Durable, opts.Begun
	if err := v.do(op); err != nil {
		return nil, err
	}
	return op.ReplacedManifest, nil
}

// Delete appends a tombstone and waits as Put does. It returns the length in bytes of the blob's content, uncompressed.
//
// Errors: ErrNotFound (also for a wrong cookie), ErrReadOnly, ErrClosed, or the disk's. After any error the needle is still
// readable. With several copies there are those of Put, too.
func (v *Volume) Delete(key blob.Key, cookie blob.Cookie) (size int64, err error) {
	if _, ok := v.SizeOf(key); !ok && !v.shared.Load() {
		return 0, storage.ErrNotFound
	}
	op := operations.Get().(*operation)
	defer op.release()
	v.PrepareDelete(&op.Change, key, cookie)
	err = v.do(op)
	return op.Size, err
}

// do queues an operation and waits for its answer.
func (v *Volume) do(op *operation) error {
	if err := v.doAll(op); err != nil {
		return err
	}
	return op.err
}

// doAll queues some operations at once, so that they share a sync. Unless it fails, each has its answer.
func (v *Volume) doAll(ops ...*operation) error {
	v.mu.Lock()
	if v.closed {
		v.mu.Unlock()
		return fmt.Errorf("volume %d: %w", v.ID(), storage.ErrClosed)
	}
	if v.disabled {
		v.mu.Unlock()
		return fmt.Errorf("volume %d: %w", v.ID(), v.Unwritable())
	}
	v.waiting = append(v.waiting, ops...)
	switch {
	case v.flying.Load(), v.turns != taken && v.gather.lacks(v.queued()):
		// Another turn follows anyhow: after the batch in flight, or when enough have come to share the next one.
		v.mu.Unlock()
	case v.free():
		v.lead()
	default:
		v.unlock(true)
	}
	for _, op := range ops {
		<-op.done
	}
	return nil
}

// appendNext decides the next operations: all that wait, up to the bounds of a batch. It returns false if it did nothing.
// This is the one place where a put is written, whatever the number of copies.
func (v *Volume) appendNext() bool {
	if v.flight != nil || v.gathers() || len(v.queue) == 0 {
		return false
	}
	err := v.accepts(false)
	if errors.Is(err, storage.ErrWait) {
		return false // they are asked for again after the next message, or answered by expire
	}
	v.settleTruncated()
	if err != nil {
		v.answerQueue(func(*operation) error { return err })
		return true
	}
	noPuts := v.accepts(true) // with a copy missing there are deletes alone
	if len(v.queue) == 0 {
		return true
	}

	batch, from := v.queue[:v.batchLength(v.queue)], v.log.End()
	if err := v.log.Append(v.changesOf(batch), noPuts); err != nil {
		// No other server has seen any of it, so it has not happened.
		for _, op := range batch {
			op.answer(op.Err)
		}
		v.drop(len(batch))
		if !errors.Is(err, storage.ErrNoSpace) { // deletes go on, or try to, on a full disk
			v.fail(err)
		}
		return true
	}
	puts := v.launch(batch)
	v.drop(len(batch))
	if v.flight == nil { // all were refused
		return true
	}

	if v.shared.Load() {
		v.lent.offer(from, v.flight.ops)
	}
	if v.flight.durable {
		v.decider.Sync(v.log.End())
	}
	_, effects, err := v.decider.Propose(v.log.End()-from, puts, v.now())
	if err != nil { // accepts has just said otherwise, on this goroutine
		v.fail(err)
		return true
	}
	v.carryOut(effects)
	v.unsynced = max(v.unsynced, written)
	v.persist()
	return true
}

// flight is the batch that was appended here and is not committed. There is one at a time: what comes meanwhile shares the
// next one.
type flight struct {
	ops     []*operation
	mates   []*operation // refused because of those: if they are not committed, it may turn out otherwise
	end     int64        // of the last one's record
	bytes   int64
	began   time.Time
	durable bool // an operation is to be synced whatever the policy
}

// launch makes the accepted operations of a batch the one in flight, and answers those that are refused. puts says whether
// there is a put in it.
func (v *Volume) launch(batch []*operation) (puts bool) {
	f := &v.flightMemory
	*f = flight{ops: f.ops[:0], mates: f.mates[:0]}
	current := true
	for _, op := range batch {
		refusedByState := errors.Is(op.Err, storage.ErrNotFound) || errors.Is(op.Err, storage.ErrCookie)
		if refusedByState && current {
			current = v.isCurrent()
		}
		switch {
		case op.Err == nil:
			f.ops = append(f.ops, op)
			op.durable = op.durable || op.ReplacedManifest != nil
			f.end, f.durable = op.End(), f.durable || op.durable
			f.bytes += op.Length()
			op.short = false
			puts = puts || !op.Delete
		case op.Mate:
			f.mates = append(f.mates, op)
		case refusedByState && !current:
			// This copy does not know all that was acknowledged, so the operation is decided anew after the next message.
			v.doubted = append(v.doubted, op)
		default:
			op.answer(op.Err)
		}
	}
	if len(f.ops) > 0 {
		f.began = time.Now()
		v.flight, v.unsettled = f, true
		v.flying.Store(true)
	}
	return puts
}

// persist makes durable what was written, if anything was, and lets the decider know.
func (v *Volume) persist() {
	if v.unsynced == nothing || v.defersSync() {
		return
	}
	sync := v.unsynced == toSync || v.SyncPolicy() == storage.SyncAlways || v.flight != nil && v.flight.durable
	if sync && v.helped {
		return // by a goroutine that reads from another server, and must not wait for a disk
	}
	v.unsynced = nothing
	if sync {
		if err := v.log.Sync(); err != nil {
			v.fail(err)
			return
		}
	}
	v.carryOut(v.decider.AllPersisted(v.now()))
}

// publish is called when all below an offset is committed: readers find it, and those who wait for it are answered.
func (v *Volume) publish(to int64) {
	v.log.Publish(to)
	f := v.flight
	if f == nil || f.end > to {
		return
	}
	v.land()
	if v.shared.Load() || f.durable || v.SyncPolicy() == storage.SyncAlways {
		v.landed(f)
	}
	for i, op := range f.ops {
		f.ops[i] = nil
		if op.short {
			op.answer(storage.ErrOutcomeUnknown)
		} else {
			op.answer(nil)
		}
	}
	for i, op := range f.mates {
		f.mates[i] = nil
		op.answer(op.Err)
	}
}

// Decider says when this server may append, and when what was appended is committed: a replication.Group together with the
// servers that have the other copies, a replication.Alone for the only copy. It is called in turns.
type Decider interface {
	// Accepts returns why nothing, or no put, may be appended now.
	Accepts(puts bool) error
	// Sync has all copies sync what lies below an offset, whatever their policy. It comes before the Propose of that.
	Sync(to int64)
	// Propose says that n bytes were written at the end of the log. The effects ship them.
	Propose(n int64, puts bool, now replication.Instant) (offset int64, effects []replication.Effect, err error)
	// AllPersisted says that everything that was written is as durable here as the policy asks for.
	AllPersisted(now replication.Instant) []replication.Effect
	// Idle says that nothing is about to be appended.
	Idle() []replication.Effect
	// Readable reports whether what is published here is all that was acknowledged anywhere. Unless it is, a key that is not
	// found may be there all the same.
	Readable(now replication.Instant) bool
	// MayCompact returns why the log may not be compacted up to an offset now. Compacted says that it was.
	MayCompact(floor int64) error
	Compacted(o replication.Origin)
}

// operation is a put or a delete whose caller waits.
type operation struct {
	storage.Change
	fragment stripe.Operation // 0 unless it is meant for a column
	epoch    uint64           // that the put of a fragment names. The column may be closed and reopened before its turn
	repairs  *Repairs         // that it belongs to
	durable  bool             // it is synced, whatever the policy
	// short is a put that is committed with less than its answer would promise.
	short bool
	age   int // in calls of expire
	err   error
	done  chan struct{} // capacity 1
}

var operations = sync.Pool{New: func() any { return &operation{done: make(chan struct{}, 1)} }}

// answer ends the wait of the caller, to whom the operation belongs again.
func (op *operation) answer(err error) {
	op.err = err
	op.done <- struct{}{}
}

func (op *operation) release() {
	op.Clear()
	op.fragment, op.epoch, op.repairs = 0, 0, nil
	op.durable, op.short, op.age, op.err = false, false, 0, nil
	operations.Put(op)
}

// maxBatchBytes bounds one batch, as storage.MaxBatch does, so that the first in it does not wait long for the last. A sync costs a
// spinning disk as much time as 5 MB do, so a batch has room for several whole chunks.
const maxBatchBytes = 36 << 20

// maxColumnBatchBytes is larger. An upload waits for all its columns, so a fragment that misses one column's batch holds up its whole stripe.
const maxColumnBatchBytes = 2 * maxBatchBytes

// batchLength returns how many of the operations go into one batch.
func (v *Volume) batchLength(ops []*operation) int {
	n, bytes, most := 0, int64(0), int64(maxBatchBytes)
	if v.ColumnState() != nil {
		most = maxColumnBatchBytes
	}
	for n < len(ops) && n < storage.MaxBatch && (n == 0 || bytes+ops[n].Length() <= most) {
		bytes += ops[n].Length()
		n++
	}
	return n
}

// changesOf returns what storage needs of operations, valid until the next call.
func (v *Volume) changesOf(batch []*operation) []*storage.Change {
	clear(v.changes)
	v.changes = v.changes[:0]
	for _, op := range batch {
		if op.fragment != 0 {
			v.judgeFragment(op)
		}
		v.changes = append(v.changes, &op.Change)
	}
	return v.changes
}
