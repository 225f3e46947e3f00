package replica

import (
	"bytes"
	"errors"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/replication"
	"weed/storage"
)

var errNotHere = errors.New("not the primary")

// later runs an operation and returns where its error comes.
func later(op func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- op() }()
	return done
}

func laterPut(v *Volume, key blob.Key, data []byte) <-chan error {
	return later(func() error { return v.Put(&storage.Needle{Key: key, Cookie: testCookie, Data: data}) })
}

func laterDelete(v *Volume, key blob.Key) <-chan error {
	return later(func() error { _, err := v.Delete(key, testCookie); return err })
}

func wantPending(t testing.TB, what string, done <-chan error) {
	t.Helper()
	select {
	case err := <-done:
		t.Errorf("%s was answered with %v", what, err)
	default:
	}
}

// awaitQueued waits until so many operations are in the queue.
func (p *puppet) awaitQueued(n int) {
	for queued := 0; queued < n; {
		p.do(func(*puppetLog) { queued = len(p.v.queue) })
	}
}

// commitAll commits the whole log.
func (p *puppet) commitAll() { p.do(func(l *puppetLog) { l.Commit(l.Length()) }) }

// An operation is visible, and answered, when it is committed, not before.
func TestFlightIsAnsweredWhenCommitted(t *testing.T) {
	disk, s, p := newFollower(t, storage.Config{})
	v := p.v
	put := laterPut(v, 1, payload(1, 100))
	p.awaitAppend(t, storage.SuperblockSize)
	wantPending(t, "a put", put)
	wantData(t, v, 1, nil)
	if err := v.Settled(1, 0); !errors.Is(err, storage.ErrWait) {
		t.Errorf("settled: %v", err)
	}
	p.do(func(l *puppetLog) {
		if !l.Waiting() || l.Whole() != l.Length() {
			t.Error("nothing waits")
		}
		l.Commit(l.Length() - 1)
	})
	wantPending(t, "a put that is half committed", put)
	second := laterDelete(v, 1) // it can't be decided before the put is
	p.commitAll()
	if err := <-put; err != nil {
		t.Error(err)
	}
	wantData(t, v, 1, payload(1, 100))
	p.awaitAppend(t, v.LogLength()) // that of the delete, which is not published
	wantData(t, v, 1, payload(1, 100))
	p.commitAll()
	if err := <-second; err != nil {
		t.Error(err)
	}
	wantData(t, v, 1, nil)
	p.await(t, "rest", func() bool { return p.idle > 0 })
	closeStore(t, s)
	if idx := readTestFile(t, disk, testBase+".idx"); len(idx) != 2*16 {
		t.Errorf("the index file has %d bytes for 2 records", len(idx))
	}
}

// Idle comes once, after what was appended last is decided.
func TestIdleComesOnce(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{})
	put := laterPut(p.v, 1, payload(1, 100))
	p.awaitAppend(t, storage.SuperblockSize)
	p.do(func(*puppetLog) {})
	if p.idle != 0 {
		t.Error("idle while something is in flight")
	}
	p.commitAll()
	if err := <-put; err != nil {
		t.Error(err)
	}
	p.await(t, "rest", func() bool { return p.idle > 0 })
	for range 3 {
		p.do(func(*puppetLog) {})
	}
	if p.idle != 1 {
		t.Errorf("idle %d times", p.idle)
	}
}

// What was cut goes back into the queue in its order, and is decided anew.
func TestCutFlightIsDecidedAnew(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{})
	v := p.v
	p.change(func() { p.accepts = storage.ErrWait })
	first := laterPut(v, 1, payload(1, 100))
	p.do(func(l *puppetLog) {
		if l.Length() != storage.SuperblockSize {
			t.Error("appended though it was to wait")
		}
	})
	p.do(func(*puppetLog) { p.change(func() { p.accepts = nil }) })
	p.awaitAppend(t, storage.SuperblockSize)
	second := laterPut(v, 1, payload(2, 100))
	p.awaitQueued(1)
	p.do(func(l *puppetLog) {
		p.change(func() { p.accepts, p.persisted = storage.ErrWait, 0 })
		if err := l.Cut(storage.SuperblockSize); err != nil {
			t.Error(err)
		}
	})
	if err := v.Settled(1, 0); err != nil {
		t.Errorf("a put that was cut: %v", err)
	}
	wantPending(t, "the first", first)
	p.do(func(*puppetLog) { p.change(func() { p.accepts = nil }) })
	p.awaitAppend(t, storage.SuperblockSize)
	p.commitAll()
	if err := errors.Join(<-first, <-second); err != nil {
		t.Error(err)
	}
	wantData(t, v, 1, payload(2, 100))
}

// Of a batch of which the others had the front only, the front stands and the rest is decided anew. A put that comes
// about where fewer servers than copies hold it is not acknowledged; a delete is.
func TestFrontOfFlightStands(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{})
	put := laterPut(p.v, 3, payload(3, 100))
	p.awaitAppend(t, storage.SuperblockSize)
	p.commitAll()
	if err := <-put; err != nil {
		t.Fatal(err)
	}
	p.change(func() { p.accepts = storage.ErrWait })
	first := laterPut(p.v, 1, payload(1, 100))
	p.awaitQueued(1)
	second := laterDelete(p.v, 3)
	p.awaitQueued(2)
	third := laterPut(p.v, 2, payload(2, 100))
	p.awaitQueued(3)
	p.do(func(*puppetLog) { p.change(func() { p.accepts = nil }) })
	var ends []int64
	for len(ends) != 3 {
		p.do(func(*puppetLog) {
			ends = nil
			if f := p.v.flight; f != nil {
				for _, op := range f.ops {
					ends = append(ends, op.End())
				}
			}
		})
	}
	p.do(func(l *puppetLog) {
		p.change(func() { p.accepts = errNotHere })
		l.Lonely()
		if err := l.Cut(ends[1]); err != nil {
			t.Error(err)
		}
	})
	wantPending(t, "a put of the front", first)
	p.commitAll()
	if err := <-first; !errors.Is(err, storage.ErrOutcomeUnknown) {
		t.Errorf("a put that fewer servers have than there are to be copies: %v", err)
	}
	if err := <-second; err != nil {
		t.Errorf("a delete: %v", err)
	}
	if err := <-third; !errors.Is(err, errNotHere) {
		t.Errorf("what was cut: %v", err)
	}
	wantData(t, p.v, 1, payload(1, 100))
	wantData(t, p.v, 2, nil)
	wantData(t, p.v, 3, nil)
}

// A put that was to be synced everywhere is not acknowledged when another server has made it come about, which need not
// have known of that.
func TestDurablePutOfAnEpochBefore(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{Sync: storage.SyncNever})
	durable := make(chan error, 1)
	go func() { durable <- p.v.PutDurable(&storage.Needle{Key: 1, Cookie: testCookie, Data: payload(1, 100)}) }()
	p.awaitAppend(t, storage.SuperblockSize)
	p.do(func(l *puppetLog) { l.Outlived() })
	p.commitAll()
	if err := <-durable; !errors.Is(err, storage.ErrOutcomeUnknown) {
		t.Error(err)
	}
	plain := laterPut(p.v, 2, payload(2, 100))
	p.awaitAppend(t, p.v.SizeBytes())
	p.do(func(l *puppetLog) { l.Outlived() })
	p.commitAll()
	if err := <-plain; err != nil {
		t.Error(err)
	}
}

// Who leads no more refuses what was cut and what waits.
func TestRefusedAfterCut(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{})
	first := laterPut(p.v, 1, payload(1, 100))
	p.awaitAppend(t, storage.SuperblockSize)
	p.do(func(l *puppetLog) {
		p.change(func() { p.accepts = errNotHere })
		if err := l.Cut(storage.SuperblockSize); err != nil {
			t.Error(err)
		}
	})
	if err := <-first; !errors.Is(err, errNotHere) {
		t.Error(err)
	}
	if err := <-laterPut(p.v, 2, nil); !errors.Is(err, errNotHere) {
		t.Error(err)
	}
}

// With a copy missing there are no puts, but deletes.
func TestPutsNeedMore(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{})
	put := laterPut(p.v, 1, payload(1, 100))
	p.awaitAppend(t, storage.SuperblockSize)
	p.commitAll()
	if err := <-put; err != nil {
		t.Fatal(err)
	}
	p.change(func() { p.puts = errNotHere })
	if err := <-laterPut(p.v, 2, nil); !errors.Is(err, errNotHere) {
		t.Error(err)
	}
	remove := laterDelete(p.v, 1)
	p.awaitAppend(t, storage.SuperblockSize+136)
	p.commitAll()
	if err := <-remove; err != nil {
		t.Error(err)
	}
}

// A copy that may be stale does not say that something is not there, or is another's.
func TestStaleCopyRefusesNothing(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{})
	p.change(func() { p.stale = true })
	absent := laterDelete(p.v, 1)
	p.do(func(*puppetLog) {})
	for range 3 {
		p.do(func(*puppetLog) {})
		wantPending(t, "a delete of what is not here", absent)
	}
	there := shipPut(1, payload(1, 100), 1<<60)
	p.do(func(l *puppetLog) { // another has appended it meanwhile
		if err := l.Write(storage.SuperblockSize, there.raw); err != nil {
			t.Error(err)
		}
		l.Commit(l.Length())
	})
	p.awaitAppend(t, storage.SuperblockSize+int64(len(there.raw)))
	p.commitAll()
	if err := <-absent; err != nil {
		t.Errorf("a delete of what came to light: %v", err)
	}
	again := laterDelete(p.v, 1)
	p.do(func(*puppetLog) {})
	wantPending(t, "a delete of what is deleted", again)
	p.do(func(*puppetLog) { p.change(func() { p.stale = false }) })
	if err := <-again; !errors.Is(err, storage.ErrNotFound) {
		t.Errorf("a delete of what is deleted: %v", err)
	}
}

// What nobody can settle is given up in time: what another server may have is unknown, the rest did not happen.
func TestExpire(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{})
	v := p.v
	sent := laterPut(v, 1, payload(1, 100))
	p.awaitAppend(t, storage.SuperblockSize)
	queued := laterPut(v, 2, payload(2, 100))
	p.awaitQueued(1)
	const calls = 3
	for range calls {
		p.do(func(l *puppetLog) { l.Expire(calls) })
	}
	wantPending(t, "what was sent", sent)
	wantPending(t, "what is queued", queued)
	p.do(func(l *puppetLog) { l.Expire(calls) })
	if err := <-sent; !errors.Is(err, storage.ErrOutcomeUnknown) {
		t.Errorf("what was sent: %v", err)
	}
	if err := <-queued; !errors.Is(err, storage.ErrUnsettled) {
		t.Errorf("what was queued: %v", err)
	}
	p.commitAll() // nobody waits for it any more, and it is settled all the same
	wantData(t, v, 1, payload(1, 100))
	wantData(t, v, 2, nil)
	third := laterPut(v, 3, payload(3, 100))
	p.awaitAppend(t, storage.SuperblockSize+136)
	p.do(func(l *puppetLog) {
		p.change(func() { p.accepts = storage.ErrWait })
		if err := l.Cut(storage.SuperblockSize + 136); err != nil {
			t.Error(err)
		}
	})
	for range calls + 1 {
		p.do(func(l *puppetLog) { l.Expire(calls) })
	}
	if err := <-third; !errors.Is(err, storage.ErrOutcomeUnknown) {
		t.Errorf("what was sent and cut: %v", err)
	}
}

// Close answers all, and what was in flight is in the log, not committed.
func TestCloseWithOperationsUnderWay(t *testing.T) {
	disk, s, p := newFollower(t, storage.Config{})
	v := p.v
	sent := laterPut(v, 1, payload(1, 100))
	p.awaitAppend(t, storage.SuperblockSize)
	queued := laterPut(v, 2, payload(2, 100))
	p.awaitQueued(1)
	closeStore(t, s)
	if err := <-sent; !errors.Is(err, storage.ErrOutcomeUnknown) {
		t.Errorf("what was sent: %v", err)
	}
	if err := <-queued; !errors.Is(err, storage.ErrClosed) {
		t.Errorf("what was queued: %v", err)
	}
	s, v = reopenTestVolume(t, disk)
	defer closeStore(t, s)
	wantData(t, v, 1, payload(1, 100)) // who leads next decides
	wantData(t, v, 2, nil)
}

// Batches carry what came together, and a large one is split.
func TestFlightsCarryMany(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{Sync: storage.SyncNever})
	p.change(func() { p.accepts = storage.ErrWait })
	const n = storage.MaxBatch + 10
	answers := make([]<-chan error, n)
	for i := range answers {
		answers[i] = laterPut(p.v, blob.Key(i+1), bytes.Repeat([]byte{1}, 10))
	}
	p.awaitQueued(n)
	p.do(func(*puppetLog) { p.change(func() { p.accepts = nil }) })
	var first int
	p.do(func(l *puppetLog) {
		first = len(p.v.flight.ops)
		l.Commit(l.Length())
	})
	if first != storage.MaxBatch {
		t.Errorf("%d operations in a flight", first)
	}
	p.commitAll()
	for _, answer := range answers {
		if err := <-answer; err != nil {
			t.Fatal(err)
		}
	}
}

// A durable put is synced whatever the policy.
func TestFlightSyncs(t *testing.T) {
	disk, _, p := newFollower(t, storage.Config{Sync: storage.SyncNever})
	for _, durable := range []bool{false, true} {
		n := &storage.Needle{Key: 1, Cookie: testCookie, Data: payload(1, 100)}
		var length int64
		p.do(func(l *puppetLog) { length = l.Length() })
		done := later(func() error {
			if durable {
				return p.v.PutDurable(n)
			}
			return p.v.Put(n)
		})
		p.awaitAppend(t, length)
		left := readTestFile(t, disk.Image(vfs.LoseUnsynced, nil), testBase+".dat")
		if kept := int64(len(left)) > length; kept != durable {
			t.Errorf("durable: %v, kept: %v", durable, kept)
		}
		p.commitAll()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// TestPrimaryFailsOnce: an append that the disk refuses is told, and no other copy hears of it.
func TestPrimaryFailsOnce(t *testing.T) {
	for _, fault := range []error{syscall.EIO, syscall.ENOSPC} {
		disk, _, p := newFollower(t, storage.Config{})
		disk.SetFault(func(op vfs.Op) error {
			if op.Kind == vfs.OpWrite && op.Is("*.dat") {
				return &vfs.PartialError{Written: op.Len / 2, Err: fault}
			}
			return nil
		})
		err := <-laterPut(p.v, 1, payload(1, 500))
		disk.SetFault(nil)
		p.do(func(l *puppetLog) {
			if l.Length() != storage.SuperblockSize || l.Waiting() {
				t.Errorf("%v: %d bytes are in the log", fault, l.Length())
			}
		})
		if full := fault == syscall.ENOSPC; errors.Is(err, storage.ErrNoSpace) != full || (p.failed == nil) != full {
			t.Errorf("%v: answer %v, told %v", fault, err, p.failed)
		}
	}
}

// A primary that has missed whole epochs can't know whether a lost server has committed what it truncates.
func TestTruncatedPutIsUnknownAfterMissedEpochs(t *testing.T) {
	_, _, p := newFollower(t, storage.Config{})
	var v *Volume
	p.do(func(l *puppetLog) { v = l.v })
	result := make(chan error, 1)
	go func() { result <- v.Put(&storage.Needle{Key: 1, Cookie: 1, Data: []byte("one")}) }()
	p.awaitAppend(t, storage.SuperblockSize)
	p.do(func(l *puppetLog) {
		v.carryOut([]replication.Effect{{Kind: replication.EffectCut, Offset: storage.SuperblockSize}, {Kind: replication.EffectDoubt}})
		if l.Waiting() {
			t.Error("the put waits to be decided again")
			l.Expire(0)
		}
	})
	if err := <-result; !errors.Is(err, storage.ErrOutcomeUnknown) {
		t.Errorf("%v, want an unknown outcome", err)
	}
}
