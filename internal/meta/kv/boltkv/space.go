package boltkv

import (
	"cmp"
	"fmt"
	"slices"
	"syscall"
	"time"

	"weed/filer/store"
	"weed/internal/disk/reserve"
	"weed/internal/meta/kv"
)

// A deletion needs disk space before it frees any: for its record in a log, and for the pages that bbolt copies. So the store refuses additions
// before the disk is full, and keeps a reserve in case other programs fill the disk.
const (
	reserveName  = "filer.reserve"
	reserveBytes = 4 << 20

	// With less free space than tightBytes, full logs might not fit into the file. A log then holds tightLogBytes only.
	tightBytes    = 8 * logBytes
	tightLogBytes = 48 << 10
	// Additions need spareBytes: on the disk, or in free pages of the file.
	spareBytes = 256 << 10
	// spaceInterval is the time between two checks of the free space.
	spaceInterval = time.Second
)

var errNoSpace = fmt.Errorf("%w: %w", store.ErrFull, syscall.ENOSPC)

// space is what the committer knows about the disk.
type space struct {
	tight    bool // less than tightBytes are free
	spare    bool // the reserve is complete, and spareBytes are free besides
	lookedAt time.Time
	stuck    error // why the file did not accept the logs' changes; nil if it did
	retryAt  time.Time
}

// lookAtSpace updates what is known about the free space.
func (e *Engine) lookAtSpace() {
	complete := e.reserve.Refill()
	u, err := e.cfg.disk.Usage(e.dir)
	e.hasContentSpace.Store(err == nil && takesContents(u))
	e.budgeted.Store(e.budgetedBytes())
	known := err == nil && u.TotalBytes > 0 && e.cfg.reserveBytes > 0
	e.space.tight = known && u.FreeBytes < tightBytes
	e.space.spare = !e.space.tight || complete && u.FreeBytes >= spareBytes
	e.space.lookedAt = time.Now()
}

// admit returns nil if the store has space for additions.
func (e *Engine) admit() error {
	if e.space.tight || time.Since(e.space.lookedAt) >= spaceInterval {
		e.lookAtSpace()
	}
	if e.space.stuck == nil && e.hasSpace() {
		return nil
	}
	// Deletions free their pages only when they reach the file.
	if err := e.drain(); err != nil && !reserve.IsNoSpace(err) {
		return writeFailure(err)
	}
	if e.space.stuck != nil || !e.hasSpace() {
		return fmt.Errorf("%s: %w", e.dir, errNoSpace)
	}
	return nil
}

func (e *Engine) hasSpace() bool {
	if e.space.spare {
		return true
	}
	now := e.db.Stats()
	return uint64(now.FreePageN+now.PendingPageN)*e.db.pageBytes >= spareBytes
}

func (e *Engine) cutLog() error { return e.reserve.Spend(e.journal.cut) }

// appendLog makes a record durable. If the log can't grow, it is drained into the file and rewound.
func (e *Engine) appendLog(record []byte) error {
	write := func() error { return e.writes.watch(func() error { return e.journal.append(record) }) }
	err := e.reserve.Spend(write)
	if reserve.IsNoSpace(err) {
		e.space.retryAt = time.Time{}
		if e.drain() == nil {
			return write()
		}
	}
	return err
}

// drain writes all changes of the logs into the file, so that the current log can start again.
func (e *Engine) drain() error {
	begun := time.Now()
	if e.space.stuck != nil && begun.Before(e.space.retryAt) {
		return e.space.stuck
	}
	err := e.cutLog()
	if err == nil {
		err = e.settle()
	}
	if reserve.IsNoSpace(err) && e.deleteAhead(e.frozen) == nil && e.deleteAhead(e.active) == nil {
		err = e.settle()
	}
	if e.space.stuck = err; err != nil {
		e.space.retryAt = begun.Add(5 * time.Since(begun)) // deletions wait during a try, so tries get a fifth of the time
		return err
	}
	e.mu.Lock()
	e.active = &generation{Point: e.active.Point}
	e.mu.Unlock()
	e.journal.rewind()
	return nil
}

// deleteAhead writes only the deletions of a generation into the file, in transactions that are small enough to fit. A transaction
// needs a copy of every page that it changes, and each frees pages for the next. The logs keep the deletions, and repeating them does
// no harm.
func (e *Engine) deleteAhead(g *generation) error {
	if g == nil {
		return nil
	}
	var gone []kv.Write
	err := e.db.inspect(func(snap *snapshot) error {
		for _, w := range g.commit().Writes {
			if w.Value != nil || w.Table != kv.Bodies && w.Table != kv.Rows && w.Table != kv.Tree {
				continue
			}
			value, err := snap.get(w.Table, w.Key)
			if err != nil {
				return err
			}
			// The deletion of a directory must wait in a legacy file: without the rest of its transaction, the check would report the directory's
			// rows as damage.
			if value != nil && (!e.db.legacy || w.Table != kv.Tree || legacyDirectory(value) == 0) {
				gone = append(gone, w)
			}
		}
		return nil
	})
	slices.SortStableFunc(gone, func(a, b kv.Write) int { return cmp.Compare(b.Table, a.Table) }) // bodies first, because they free the most space
	for most := maxBatch; len(gone) > 0 && err == nil; {
		piece := gone[:min(most, len(gone))]
		if err = e.db.apply(piece, nil, 0); err == nil {
			gone = gone[len(piece):]
		} else if reserve.IsNoSpace(err) && len(piece) > 1 {
			most, err = len(piece)/2, nil
		}
	}
	return err
}
