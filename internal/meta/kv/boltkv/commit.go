package boltkv

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/filer/store"
	"weed/internal/disk/reserve"
	"weed/internal/meta/kv"
)

const (
	// maxBatch and maxBatchBytes bound one transaction.
	maxBatch, maxBatchBytes = 1024, 16 << 20
	maxGather               = 5 * time.Millisecond
	enough                  = 16 // changes in one transaction; a larger batch saves little more
	// quickCommit is roughly the processor time that the requests for such a batch take.
	quickCommit = time.Millisecond
	// slowCommit has waited for a seek.
	slowCommit = 2 * maxGather
)

// change is a call of Update.
type change struct {
	kv.Cost
	write func(kv.Txn) error
	err   error
	done  chan struct{}
}

// commit is the committer. It takes all waiting changes as one batch. Callers that write repeatedly tend to form groups that just miss each other,
// and each group needs its own sync. So the committer waits for as many callers as the last batch had, for at most the time of two commits, and the
// groups merge. A single caller never waits.
func (e *Engine) commit() {
	batch := make([]*change, 0, maxBatch)
	var expected int // callers that are expected to send a change soon
	var took time.Duration
	var before int // the length of the batch before
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		select {
		case c := <-e.changes:
			batch = append(batch, c)
		case task := <-e.tasks:
			task()
			continue
		case err := <-e.flushed:
			_ = e.thaw(err) // rotate tries again
			continue
		case <-e.life.Done():
			// Changes that were accepted before Close are still applied.
			select {
			case c := <-e.changes:
				batch = append(batch, c)
			default:
				if err := e.settle(); err != nil {
					e.closing = fmt.Errorf("the last changes stay in filer.log.0 and filer.log.1, and the next start reads them: %w", err)
				}
				return
			}
		}
		timer.Reset(min(2*took, maxGather))
		batch = e.gather(batch, expected, timer.C)
		begun := time.Now()
		e.apply(batch)
		took = time.Since(begun)
		expected = min(len(batch)+len(e.changes), enough)
		if took < quickCommit {
			// Here the processor is the limit. With two groups, it works for one group while the disk writes for the other.
			expected = min(expected, enough/2)
		} else if took >= slowCommit && max(expected, before) > 1 {
			// One caller more than expected would need a commit of its own, which costs more than the whole wait.
			expected = enough
		}
		before = len(batch)
		clear(batch)
		batch = batch[:0]
	}
}

// do has the committer run a task.
func (e *Engine) do(task func() error) error {
	done := make(chan error, 1)
	select {
	case e.tasks <- func() { done <- task() }:
		return <-done
	case <-e.life.Done():
		return store.ErrClosed
	}
}

// gather adds waiting changes to a batch. It waits until the batch has the expected number of changes, or until the timeout.
func (e *Engine) gather(batch []*change, expected int, over <-chan time.Time) []*change {
	size, limit := batch[0].Bytes, maxBatchBytes
	if e.cfg.propose != nil {
		limit = maxProposalBytes
	}
	for len(batch) < maxBatch && size < limit && !e.cfg.plain {
		select {
		case c := <-e.changes:
			batch, size = append(batch, c), size+c.Bytes
			continue
		default:
		}
		if len(batch) >= expected {
			break
		}
		select {
		case c := <-e.changes:
			batch, size = append(batch, c), size+c.Bytes
		case <-over:
			return batch
		case <-e.life.Done():
			return batch
		}
	}
	return batch
}

// apply commits a batch as one transaction, and notifies its callers.
func (e *Engine) apply(batch []*change) {
	var noSpace error
	if slices.ContainsFunc(batch, func(c *change) bool { return c.Grows }) {
		noSpace = e.admit()
	}
	t, err := e.run(batch, noSpace)
	switch {
	case err != nil || t.changed.isEmpty():
	case e.cfg.propose != nil:
		err = e.propose(t)
	default:
		err = e.keep(t)
	}
	for _, c := range batch {
		if err != nil {
			c.err = writeFailure(err)
		}
		close(c.done)
	}
}

// run runs the transactions of a batch.
func (e *Engine) run(batch []*change, noSpace error) (t *txn, err error) {
	// The snapshot ends before anything waits for the file, which may wait for its readers.
	err = e.db.inspect(func(snap *snapshot) error {
		t = newTxn(e.state, e.lastID, snap)
		for _, c := range batch {
			if c.err = noSpace; !c.Grows || noSpace == nil {
				c.err = e.db.note(t.run(c.write))
			}
		}
		t.raiseFloors()
		e.lastID = t.changed.LastID // even if the commit fails, because its record may reappear after a crash
		return t.err
	})
	return t, err
}

// writeFailure returns the error of changes that were not made durable.
func writeFailure(err error) error {
	if errors.Is(err, store.ErrDamaged) { // found before anything was written
		return err
	}
	return fmt.Errorf("%w: %w", store.ErrUnavailable, err)
}

// keep makes a batch durable, and then visible.
func (e *Engine) keep(t *txn) error {
	if err := e.db.knownDamage(); err != nil {
		return err
	}
	if e.db.legacy && t.changed.tables[kv.Buckets].heads[0] != nil {
		if err := e.db.allowBuckets(); err != nil {
			return err
		}
	}
	commit := t.changed.commit()
	has := max(e.lockout.Load(), format)
	needs := has
	if i := slices.IndexFunc(commit.Writes, setsFormat); i >= 0 {
		needs = formatFor(commit.Writes[i].Value)
	}
	if needs > has {
		if err := e.db.raise(needs); err != nil {
			return err
		}
		e.lockout.Store(needs)
	}
	if err := e.publish(commit, t); err != nil {
		return err
	}
	// If this step fails or a crash skips it, older releases stay locked out, which is safe.
	if needs < has && e.db.setFormat(needs) == nil {
		e.lockout.Store(needs)
	}
	return nil
}

// publish stores a commit, and shows it to readers.
func (e *Engine) publish(commit kv.Commit, t *txn) error {
	if e.cfg.plain {
		e.mu.Lock() // the file gets ahead of the position
		defer e.mu.Unlock()
		if err := e.flush(t.changed); err != nil {
			return err
		}
	} else {
		if err := e.log(commit, t.record); err != nil {
			return err
		}
		e.active.add(t.changed)
		e.mu.Lock()
		defer e.mu.Unlock()
	}
	e.Point, e.floors = commit.Point, t.floors
	e.feed.Append(commit)
	return nil
}

// log appends a commit to the current log. A replicated record is durable in the group's log, and only counts for the size of the generation.
func (e *Engine) log(c kv.Commit, replicated []byte) error {
	if replicated != nil {
		err := e.rotate(len(replicated))
		if err == nil {
			e.journal.counted += int64(len(replicated))
		}
		return err
	}
	if err := e.cutLog(); err != nil {
		return err
	}
	record := e.journal.encode(c)
	if err := e.rotate(len(record)); err != nil {
		return err
	}
	return e.appendLog(record)
}

// rotate switches to the other log if a record of n bytes does not fit into the current log. It waits until the other log's changes are in the file.
func (e *Engine) rotate(n int) error {
	if e.space.tight || e.space.stuck != nil {
		if e.journal.fits(n, tightLogBytes) {
			return nil
		}
		// While the file has no space, deletions continue in this log, up to twice its usual length.
		if err := e.drain(); !reserve.IsNoSpace(err) || !e.journal.fits(n, 2*e.cfg.logBytes) {
			return err
		}
		return nil
	}
	if e.journal.fits(n, e.cfg.logBytes) {
		return nil
	}
	if e.frozen != nil {
		if !e.flushing { // the last flush has failed
			e.beginFlush()
		}
		err := e.thaw(<-e.flushed)
		if reserve.IsNoSpace(err) {
			return e.rotate(n) // the store is stuck now
		}
		if err != nil {
			return err
		}
	}
	e.freeze()
	return nil
}

// freeze switches to the other log, whose changes must be in the file, and begins to write the current log's changes into the file.
func (e *Engine) freeze() {
	e.mu.Lock()
	e.frozen = e.active
	e.active = &generation{Point: e.frozen.Point}
	e.mu.Unlock()
	e.journal.rotate()
	e.beginFlush()
	e.lookAtSpace()
}

// beginFlush writes the frozen generation into the file in the background.
func (e *Engine) beginFlush() {
	e.flushing = true
	g := e.frozen
	e.group.Go(func() { e.flushed <- e.flush(g) })
}

// thaw handles the outcome of a flush, and releases the frozen generation on success.
func (e *Engine) thaw(err error) error {
	e.flushing = false
	if reserve.IsNoSpace(err) {
		e.space.stuck = err
	}
	if err != nil {
		return err
	}
	e.mu.Lock()
	e.frozen = nil
	e.mu.Unlock()
	return nil
}

// settle writes all changes that are only in the logs into the file. After a failure the changes are still in the logs.
func (e *Engine) settle() error {
	if e.flushing {
		_ = e.thaw(<-e.flushed) // a failed flush is retried below
	}
	if e.frozen != nil {
		if err := e.thaw(e.flush(e.frozen)); err != nil {
			return err
		}
	}
	if e.active.isEmpty() {
		return nil
	}
	return e.flush(e.active)
}

// flush writes a generation into the file as one transaction.
func (e *Engine) flush(g *generation) error {
	if e.cfg.fault != nil {
		if err := e.cfg.fault(g); err != nil {
			return err
		}
	}
	c := g.commit()
	// Half of the reserve stays for the log: the generation may not fit anyway, and deletions have to go on.
	if err := e.reserve.SpendHalf(func() error { return e.db.apply(c.Writes, &c.Point, 0) }); err != nil {
		return fmt.Errorf("write %s: %w", e.db.path, err)
	}
	return nil
}
