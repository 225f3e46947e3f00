package boltkv

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"slices"
	"time"

	"weed/internal/meta/kv"
)

const (
	// compactSuffix differs from partSuffix, because a member may receive a transfer while it shrinks its file.
	compactSuffix = ".compact"
	// copyStepTime bounds the reads of one step of a copy. Flushes wait for a step.
	copyStepTime = 200 * time.Millisecond
)

var (
	errCopyDiffers = errors.New("the rows of the copy differ from the rows of the file")
	errReplaced    = errors.New("the file was replaced by a compact copy")
)

// compactCopy is a new file that gets the rows of a file which is in use. Steps copy the rows in order, each from its own snapshot. A flush also
// writes into the copy the rows that the steps have passed. So both files always have the same rows before next.
type compactCopy struct {
	from, to *file
	fault    func(*generation) error // see config

	// from.stepping guards these.
	next bookmark
	err  error // why the copy has missed a flush
}

func beginCopy(from *file, cfg config) (*compactCopy, error) {
	h, err := from.header()
	if err != nil {
		return nil, err
	}
	path := from.path + compactSuffix
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	to, err := openFile(path, cfg, header{Point: h.Point, salt: h.salt})
	if err != nil {
		_ = os.Remove(path) // the first error is more useful
		return nil, err
	}
	c := &compactCopy{from: from, to: to, fault: cfg.fault}
	from.stepping.Lock()
	defer from.stepping.Unlock()
	from.copy = c
	return c, nil
}

// check returns why the copy can't go on, or nil.
func (c *compactCopy) check() error {
	if err := cmp.Or(c.err, c.from.knownDamage()); err != nil || c.fault == nil {
		return err
	}
	return c.fault(nil)
}

// step copies the next rows. Every row is verified, so damage is not passed on.
func (c *compactCopy) step() (done bool, _ error) {
	c.from.stepping.Lock()
	defer c.from.stepping.Unlock()
	if err := c.check(); err != nil {
		return false, err
	}
	var rows []kv.Write
	next, size, begun := c.next, 0, time.Now()
	err := c.from.inspect(func(s *snapshot) error {
		for ; next.table < kv.Tables; next = (bookmark{table: next.table + 1}) {
			at := s.walk(next.table, s.pages.forScrub())
			for at.seek(next.from); at.key != nil; at.next() {
				if next.from = string(at.key); size >= copyBytes || size > 0 && time.Since(begun) >= copyStepTime {
					return nil
				}
				value := bytes.Clone(at.value())
				rows, size = append(rows, kv.Write{Table: next.table, Key: next.from, Value: value}), size+64+len(next.from)+len(value)
			}
			if at.err != nil {
				return at.err
			}
		}
		return nil
	})
	if err == nil {
		err = c.to.apply(rows, nil, copyFill)
	}
	if err != nil {
		return false, err
	}
	c.next = next
	return next.table == kv.Tables, nil
}

// follow repeats a flush in the copy. A failure ends the copy, and does not concern the flush. The caller holds from.stepping.
func (c *compactCopy) follow(writes []kv.Write) {
	passed := slices.DeleteFunc(slices.Clone(writes), func(w kv.Write) bool { return !c.next.isAfter(w) })
	if c.err == nil && len(passed) > 0 {
		c.err = c.to.apply(passed, nil, 0)
	}
}

// publish gives a complete copy the name of the old file. Nothing may write to either file meanwhile. After an error the old file has its name.
func (c *compactCopy) publish(syncDir func() error) error {
	c.from.stepping.Lock()
	defer c.from.stepping.Unlock()
	for _, do := range []func() error{c.check, c.seal, c.check} {
		if err := do(); err != nil {
			return err
		}
	}
	if err := os.Rename(c.to.path, c.from.path); err != nil {
		return err
	}
	c.to.path, c.from.copy, c.from.replaced = c.from.path, nil, true
	if syncDir() != nil {
		c.to.syncName.Store(&syncDir)
	}
	return nil
}

// seal compares the copy with the old file, and gives the copy that file's position, format and permissions.
func (c *compactCopy) seal() error {
	var old layout
	got, err := c.to.header()
	if err = errors.Join(err, c.from.inspect(func(s *snapshot) error { old = *s.layout; return nil })); err != nil {
		return err
	}
	if got.tables != old.tables {
		return errCopyDiffers
	}
	info, err := c.from.raw.Stat()
	if err != nil {
		return err
	}
	return errors.Join(c.to.raw.Chmod(info.Mode().Perm()), c.to.setFormat(old.format), c.to.apply(nil, &old.Point, 0), c.to.finish())
}

// discard deletes a copy that was not published.
func (c *compactCopy) discard() error {
	c.from.stepping.Lock()
	c.from.copy = nil
	c.from.stepping.Unlock()
	return errors.Join(os.Remove(c.to.path), c.to.Close())
}
