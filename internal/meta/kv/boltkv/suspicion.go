package boltkv

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weed/internal/meta/badsector"
	"weed/internal/task/pause"
)

// suspicionRest is the pause after a check. A client that can cause a panic must not keep the disk busy.
const suspicionRest = time.Hour

// errPanicked is the error of a read that has panicked. It says nothing about the file.
var errPanicked = errors.New("a read of the metadata has failed unexpectedly")

// suspicion handles the panics of reads. The cause may be damage, or a bug that a request has met. Damage stops all writes, and makes a
// member of a group discard its copy. So only a check of the file may decide that the cause is damage.
type suspicion struct {
	cfg    *config
	file   func() *file // the file that is in use
	raised chan error   // holds a panic that waits for a check
}

// guard runs a read of a snapshot.
func (s *suspicion) guard(snap *snapshot, read func() error) (err error) {
	reason := badsector.Guard(func() { err = read() })
	switch _, isOverrun := reason.(overrun); {
	case reason == nil:
		return err
	case isOverrun, isFault(reason):
		return snap.db.unreadable(reason)
	}
	clear(snap.spare[:]) // a cursor may have stopped in the middle of a move
	err = fmt.Errorf("%w: %v", errPanicked, reason)
	select {
	case s.raised <- err:
	default:
	}
	// In a file that is known to be damaged, the damage is the likely cause, and its error leads to the right advice.
	return errors.Join(snap.db.knownDamage(), err)
}

// run checks the file after panics, until ctx ends.
func (s *suspicion) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case cause := <-s.raised:
			s.cfg.log.Warn("the metadata is being checked, because a read has panicked", "error", cause)
			if err := s.check(ctx); err == nil {
				s.cfg.log.Warn("the metadata is intact, so the panic is a bug of weed: please report it", "error", cause)
			} else if ctx.Err() == nil {
				s.cfg.log.Error("the check of the metadata has failed", "error", err)
			}
		}
		if !pause.For(ctx, suspicionRest) {
			return
		}
	}
}

// check verifies the use of the pages for as long as a start does, and then all pages and rows at the pace of a scrub.
func (s *suspicion) check(ctx context.Context) error {
	db := s.file()
	briefly, cancel := context.WithTimeout(ctx, s.cfg.startCheck)
	defer cancel()
	err := db.checkPagesWhileOpen(briefly)
	if err == nil || errors.Is(err, context.DeadlineExceeded) {
		err = db.verify(ctx, suspicionPass, func(took time.Duration) { db.yield(ctx, took) })
	}
	if errors.Is(err, errReplaced) || db != s.file() { // a compact copy has verified all rows, too
		return nil
	}
	return err
}

// checkPagesWhileOpen is checkPages under bbolt's lock for writers. Commits go on meanwhile, because they write only to a log.
func (f *file) checkPagesWhileOpen(ctx context.Context) error {
	return f.write(func() error {
		tx, err := f.begin(true)
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // it has changed nothing
		return f.inspect(func(s *snapshot) error { return s.checkPages(ctx) })
	})
}
