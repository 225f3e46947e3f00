package boltkv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"weed/internal/task/pause"
)

// bbolt reuses free pages, but never returns them to the file system. So a file that is mostly free is replaced by a compact copy.

const (
	shrinkInterval = 5 * time.Second // between two looks at the file
	// leastGainBytes is the least free space for which a file is copied.
	leastGainBytes = 4 << 20
	// A failed copy is repeated after firstBackoff. The time doubles with each further failure.
	firstBackoff, lastBackoff = time.Minute, time.Hour
	// turnPatience is how long a copy waits for a turn that its group has withdrawn. Each flush has to write two files meanwhile.
	turnPatience = time.Minute
)

var errNoTurn = errors.New("another member of the group is missing, is behind, or shrinks its own file")

// filling says how much of the file holds rows.
type filling struct{ usedBytes, freeBytes int64 }

// isMostlyFree asks for more than half, because a flush that rewrites every page of a small file leaves half of the file free.
func (f filling) isMostlyFree() bool { return f.freeBytes >= max(2*f.usedBytes, leastGainBytes) }

func (f *file) filling() (now filling, err error) {
	err = f.inspect(func(s *snapshot) error {
		stats := f.Stats()
		now.freeBytes = min(int64(stats.FreePageN+stats.PendingPageN)*int64(f.pageBytes), s.tx.Size())
		now.usedBytes = s.tx.Size() - now.freeBytes
		return nil
	})
	return now, err
}

// FileBytes returns the size of all pages of the file a few seconds ago, or 0 if that is not known yet. It never waits for the disk.
func (e *Engine) FileBytes() int64 { return e.fileBytes.Load() }

// shrinker decides when the file of an engine is copied, and drives the copy.
type shrinker struct {
	*Engine
	last     filling       // at the last look
	backoff  time.Duration // after the last failure; 0 after a success
	reported bool          // the log says why the file has to wait
}

// run shrinks the file whenever that is due, until the engine is closed.
func (s *shrinker) run() {
	for pause.For(s.life, s.cfg.shrinkEvery) {
		if !s.isDue() {
			continue
		}
		if err := s.shrink(); err == nil {
			s.backoff, s.reported = 0, false
		} else if s.life.Err() == nil {
			s.backoff = min(max(2*s.backoff, firstBackoff), lastBackoff)
			s.cfg.log.Warn("the metadata's file was not shrunk, and stays in use", "dir", s.dir, "nextTryIn", s.backoff, "error", err)
			pause.For(s.life, s.backoff)
		}
	}
}

func (s *shrinker) isDue() bool {
	before := s.last
	err := s.do(func() (err error) {
		s.last, err = s.lookAtFilling()
		return err
	})
	// A mass deletion that is still going on would soon need another copy.
	if falls := s.last.usedBytes < before.usedBytes-before.usedBytes/100; err != nil || falls || !s.last.isMostlyFree() {
		return false
	}
	if err = s.obstacle(s.last); err != nil && !s.reported && s.life.Err() == nil {
		s.cfg.log.Info("the metadata's file is mostly free, but can't shrink yet", "dir", s.dir, "reason", err)
		s.reported = true
	}
	return err == nil
}

// lookAtFilling is a task of the committer. It fails for a file that must not be copied.
func (s *shrinker) lookAtFilling() (filling, error) {
	now, err := s.db.filling()
	if err = cmp.Or(err, s.db.knownDamage()); err != nil {
		return now, err
	}
	s.fileBytes.Store(now.usedBytes + now.freeBytes)
	// Deletions free their pages only when they reach the file, and an idle store never fills its log. A deletion frees about one page at most.
	gain := min(int64(s.active.deletions())*int64(s.db.pageBytes), now.usedBytes)
	if then := (filling{now.usedBytes - gain, now.freeBytes + gain}); gain > now.usedBytes/8 && then.isMostlyFree() &&
		s.frozen == nil && !s.space.tight && s.space.stuck == nil && s.cutLog() == nil {
		s.freeze()
	}
	return now, nil
}

// obstacle returns why a copy can't begin now, or nil.
func (s *shrinker) obstacle(now filling) error {
	// A link must not be replaced by a file, and a disk may have been changed under the running server.
	db := s.file()
	opened, err := db.raw.Stat()
	if named, _ := os.Lstat(db.path); err != nil || !os.SameFile(opened, named) {
		return fmt.Errorf("%s is a link, or is no longer the file that is in use", db.path)
	}
	if err := s.checkFreeSpace(now.usedBytes/4*5 + headroom(now)); err != nil {
		return err
	}
	if s.cfg.takeTurn != nil && !s.cfg.takeTurn(s.life) {
		return errNoTurn
	}
	return nil
}

// headroom is the space that a copy leaves for the logs. It is small for few rows, so that a store which has filled its disk can shrink.
func headroom(f filling) int64 { return min(f.usedBytes, tightBytes) + spareBytes }

func (e *Engine) checkFreeSpace(needBytes int64) error {
	// If the free space is not known, the copy will show whether it fits.
	if u, err := e.cfg.disk.Usage(e.dir); err == nil && u.TotalBytes > 0 && needBytes > int64(u.FreeBytes) {
		return fmt.Errorf("a copy needs %d MiB of free disk space, and %d MiB are free", (needBytes-1)>>20+1, u.FreeBytes>>20)
	}
	return nil
}

// shrink replaces the file by a compact copy, while the engine serves. After an error the old file is still in use.
func (s *shrinker) shrink() error {
	old, begun := s.file(), time.Now()
	before, err := old.filling()
	if err != nil {
		return err
	}
	c, err := beginCopy(old, s.cfg)
	if err != nil {
		return err
	}
	if err = s.fill(c, headroom(before)); err == nil {
		err = s.do(func() error { return s.swap(c) })
	}
	if err != nil {
		err = errors.Join(err, c.discard())
		if errors.Is(err, errCopyDiffers) { // the old file may have an outdated page, which only a check reports as damage
			err = errors.Join(err, s.Check(s.life))
		}
		return err
	}
	s.cfg.log.Info("the metadata's file has shrunk", "file", old.path, "fromBytes", before.usedBytes+before.freeBytes, "toBytes", s.FileBytes(),
		"took", time.Since(begun).Round(time.Millisecond))
	_ = old.Close() // it has no name any more. Its space is free when its last reader has ended
	return nil
}

// fill copies all rows, and leaves the disk to others for half of the time.
func (s *shrinker) fill(c *compactCopy, headroomBytes int64) error {
	for {
		begun := time.Now()
		if done, err := c.step(); done || err != nil {
			return err
		}
		if !pause.For(s.life, time.Since(begun)) {
			return s.life.Err()
		}
		if err := s.checkFreeSpace(headroomBytes); err != nil {
			return err
		}
		if err := s.awaitTurn(); err != nil {
			return err
		}
	}
}

// awaitTurn renews the turn of a member of a group.
func (s *shrinker) awaitTurn() error {
	ctx, cancel := context.WithTimeout(s.life, turnPatience)
	defer cancel()
	for s.cfg.takeTurn != nil && !s.cfg.takeTurn(ctx) {
		if !pause.For(ctx, time.Second) {
			return errNoTurn
		}
	}
	return nil
}

// swap is a task of the committer, and puts a complete copy in the place of the file. The copy has the same rows, position and salt. So the
// logs fit both files, and a crash may leave either of them under the name.
func (s *shrinker) swap(c *compactCopy) error {
	if s.flushing {
		_ = s.thaw(<-s.flushed) // rotate tries again
	}
	if err := c.publish(func() error { return s.cfg.disk.SyncDir(s.dir) }); err != nil {
		return err
	}
	s.use(c.to)
	if now, err := s.db.filling(); err == nil {
		s.fileBytes.Store(now.usedBytes + now.freeBytes)
	}
	return nil
}
