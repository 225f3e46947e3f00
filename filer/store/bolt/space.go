package bolt

import (
	"fmt"
	"syscall"
	"time"

	"go.etcd.io/bbolt"

	"weed/filer/store"
	"weed/internal/reserve"
)

// A deletion needs disk space before it frees any: for its record in a log, and for the pages that bbolt copies. So the store
// refuses additions before the disk is full, and keeps a reserve for disks that others fill.
const (
	reserveName  = "filer.reserve"
	reserveBytes = 4 << 20

	// With less free space than tightBytes, full logs might not fit into the file. A log then holds tightLogBytes only.
	tightBytes    = 8 * logBytes
	tightLogBytes = 48 << 10
	// Additions need spareBytes: on the disk, or in free pages of the file.
	spareBytes = 256 << 10
	// spaceInterval is the time between two looks at the free space.
	spaceInterval = time.Second
)

var errNoSpace = fmt.Errorf("%w: %w", store.ErrFull, syscall.ENOSPC)

// space is what the committer knows about the disk.
type space struct {
	tight    bool // less than tightBytes are free
	spare    bool // the reserve is complete, and spareBytes are free besides
	lookedAt time.Time
	stuck    error // why the file did not take the logs' changes; nil if it did
	retryAt  time.Time
}

// lookAtSpace updates what is known about the free space.
func (s *Store) lookAtSpace() {
	complete := s.reserve.Refill()
	u, err := s.cfg.disk.Usage(s.dir)
	s.roomy.Store(err == nil && takesContents(u))
	known := err == nil && u.TotalBytes > 0 && s.cfg.reserveBytes > 0
	s.space.tight = known && u.FreeBytes < tightBytes
	s.space.spare = !s.space.tight || complete && u.FreeBytes >= spareBytes
	s.space.lookedAt = time.Now()
}

// admit returns nil if the store has space for additions.
func (s *Store) admit() error {
	if s.space.tight || time.Since(s.space.lookedAt) >= spaceInterval {
		s.lookAtSpace()
	}
	if s.space.stuck == nil && s.hasSpace() {
		return nil
	}
	// Deletions free their pages only when they reach the file.
	if err := s.drain(); err != nil && !reserve.IsNoSpace(err) {
		return writeFailure(err)
	}
	if s.space.stuck != nil || !s.hasSpace() {
		return fmt.Errorf("%s: %w", s.dir, errNoSpace)
	}
	return nil
}

func (s *Store) hasSpace() bool {
	if s.space.spare {
		return true
	}
	now := s.db.Stats()
	return uint64(now.FreePageN+now.PendingPageN)*s.db.pageBytes >= spareBytes
}

func (s *Store) cutLog() error { return s.reserve.Spend(s.journal.cut) }

// appendLog makes a record durable. A log that can't grow starts again, if the file takes its changes.
func (s *Store) appendLog(record []byte) error {
	write := func() error { return s.journal.append(record) }
	err := s.reserve.Spend(write)
	if reserve.IsNoSpace(err) {
		s.space.retryAt = time.Time{}
		if s.drain() == nil {
			return write()
		}
	}
	return err
}

// drain writes all changes of the logs into the file, so that the current log can start again.
func (s *Store) drain() error {
	begun := time.Now()
	if s.space.stuck != nil && begun.Before(s.space.retryAt) {
		return s.space.stuck
	}
	err := s.cutLog()
	if err == nil {
		err = s.settle()
	}
	if reserve.IsNoSpace(err) && s.deleteAhead(s.frozen) == nil && s.deleteAhead(s.active) == nil {
		err = s.settle()
	}
	if s.space.stuck = err; err != nil {
		s.space.retryAt = begun.Add(5 * time.Since(begun)) // deletions wait during a try, so tries get a fifth of the time
		return err
	}
	s.mu.Lock()
	s.active = &generation{last: s.active.last, ids: s.active.ids, drops: s.active.drops}
	s.mu.Unlock()
	s.journal.rewind()
	return nil
}

// deleteAhead writes only the deletions of a generation into the file, in transactions that are small enough to fit. A transaction
// needs a copy of every page that it changes, and each frees pages for the next. The logs keep the deletions, and repeating them does
// no harm.
func (s *Store) deleteAhead(g *generation) error {
	if g == nil {
		return nil
	}
	if err := s.db.inspect(func(snap *snapshot) error { return snap.checkPaths(g) }); err != nil {
		return err
	}
	most := maxBatch
	for _, b := range []bucket{s3Bodies, s3Rows, treeBucket} {
		var keys []string
		for n := g.tables[b].heads[0]; n != nil; n = n.next {
			if n.gone {
				keys = append(keys, n.key)
			}
		}
		for len(keys) > 0 {
			piece := keys[:min(most, len(keys))]
			switch err := s.db.Update(func(tx *bbolt.Tx) error { return deleteFiles(tx, b, piece) }); {
			case err == nil:
				keys = keys[len(piece):]
			case reserve.IsNoSpace(err) && len(piece) > 1:
				most = len(piece) / 2
			default:
				return err
			}
		}
	}
	return nil
}

// deleteFiles deletes keys, except for directories: without the rest of its transaction, Check would take their rows for damage.
func deleteFiles(tx *bbolt.Tx, b bucket, keys []string) error {
	rows := tx.Bucket(bucketNames[b])
	for _, key := range keys {
		if value := rows.Get([]byte(key)); value == nil || b == treeBucket && parseRow(value).dir {
			continue
		}
		if err := rows.Delete([]byte(key)); err != nil {
			return err
		}
	}
	return nil
}
