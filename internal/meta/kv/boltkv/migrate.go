package boltkv

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

const (
	partSuffix = ".new" // of a file that is not complete yet
	// copyBytes is the size of one transaction of a copy.
	copyBytes = 8 << 20
	// copyFill leaves a tenth of each page free, so that the first changes do not split every page.
	copyFill = 0.9
)

// builder fills a new file with rows, most of them in order.
type builder struct {
	*file
	before func() error // called before each transaction
	batch  []kv.Write
	bytes  int
}

func (b *builder) add(w kv.Write) error {
	if setsFormat(w) && w.Value != nil {
		if err := b.raise(formatFor(w.Value)); err != nil {
			return err
		}
	}
	w.Value = bytes.Clone(w.Value)
	b.batch = append(b.batch, w)
	if b.bytes += 64 + len(w.Key) + len(w.Value); b.bytes < copyBytes {
		return nil
	}
	return b.write()
}

func (b *builder) write() error {
	if b.before != nil {
		if err := b.before(); err != nil {
			return err
		}
	}
	err := b.apply(b.batch, nil, copyFill)
	b.batch, b.bytes = nil, 0
	return err
}

// publish gives the complete file its name.
func (b *builder) publish(dir, path string) error {
	if err := errors.Join(b.write(), b.finish()); err != nil {
		return err
	}
	if err := os.Rename(b.path, path); err != nil {
		return err
	}
	b.path = path
	return vfs.OS.SyncDir(dir)
}

// migrate replaces a legacy file by a copy with checksums. If that is not possible, the legacy file stays in use.
func (e *Engine) migrate() error {
	old, begun := e.db, time.Now()
	b, err := e.copyLegacy()
	if b != nil && b.path == old.path { // the copy has replaced the old file
		e.use(b.file)
		e.cfg.log.Info("the store has checksums now; older releases no longer open it", "file", b.path, "took", time.Since(begun).Round(time.Millisecond))
		return errors.Join(err, old.Close())
	}
	e.cfg.log.Warn("the store keeps its old format, without checksums and counts; the next start tries again", "file", old.path, "reason", err)
	if b != nil {
		_ = b.Close() // it is deleted
	}
	if err := os.Remove(old.path + partSuffix); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// copyLegacy checks the file and copies it. It continues a copy that was interrupted, if the file has not changed since.
func (e *Engine) copyLegacy() (*builder, error) {
	if err := errors.Join(e.db.knownDamage(), e.space.stuck); err != nil {
		return nil, err
	}
	h, err := e.db.header()
	if err == nil {
		err = e.checkSpaceForCopy()
	}
	if err != nil {
		return nil, err
	}
	e.cfg.log.Info("checking the store, and copying it into a file with checksums", "file", e.db.path)
	if err := e.db.checkAll(context.Background()); err != nil {
		return nil, err
	}
	b := &builder{}
	if b.file, err = openPart(e.db.path+partSuffix, e.cfg, h); err != nil {
		return nil, err
	}
	if e.cfg.fault != nil {
		b.before = func() error { return e.cfg.fault(nil) }
	}
	t, from, err := b.end()
	if err == nil {
		err = e.db.inspect(func(s *snapshot) error { return s.copyRows(t, from, b) })
	}
	if err == nil {
		err = b.publish(e.dir, e.db.path)
	}
	return b, err
}

func (e *Engine) checkSpaceForCopy() error {
	now, err := e.db.filling()
	if err != nil {
		return err
	}
	need := now.usedBytes/4*5 + tightBytes
	if part, err := os.Stat(e.db.path + partSuffix); err == nil {
		need -= part.Size()
	}
	return e.checkFreeSpace(need)
}

// openPart opens the unfinished copy of a file with this header, or else a new file.
func openPart(path string, cfg config, h header) (*file, error) {
	if f, err := openFile(path, cfg, h); err == nil {
		if found, err := f.header(); err == nil && !f.legacy && found.Point == h.Point && found.salt == h.salt && f.checkAll(context.Background()) == nil {
			return f, nil
		}
		_ = f.Close() // it is deleted
	}
	if err := os.Remove(path); err != nil {
		return nil, err
	}
	return openFile(path, cfg, h)
}

// end returns the table and key after the last row.
func (b *builder) end() (t kv.Table, from string, err error) {
	err = b.inspect(func(s *snapshot) error {
		for i := range kv.Table(kv.Tables) {
			if key, _ := s.tx.Bucket([]byte(i.String())).Cursor().Last(); key != nil {
				t, from = i, string(key)+"\x00"
			}
		}
		return nil
	})
	return t, from, err
}

// copyRows copies all rows, starting at a table and key.
func (s *snapshot) copyRows(t kv.Table, from string, b *builder) error {
	for ; t < kv.Tables; t, from = t+1, "" {
		c := s.walk(t, s.pages.forScrub())
		for c.seek(from); c.key != nil; c.next() {
			if err := b.add(kv.Write{Table: t, Key: string(c.key), Value: c.value()}); err != nil {
				return err
			}
		}
		if c.err != nil {
			return c.err
		}
	}
	return nil
}

// Downgrade replaces the file of a stopped store by a copy that older releases can open. The copy lacks the rows that omit selects.
// An error of omit leaves the store as it is.
func Downgrade(ctx context.Context, dir string, omit func(kv.Write) (bool, error)) (err error) {
	path := filepath.Join(dir, FileName)
	if _, err := os.Stat(path); err != nil {
		return err
	}
	cfg := config{disk: vfs.OS, logBytes: logBytes, listed: listedPages, oldFormat: true}
	e, err := openWith(dir, cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.Close()) }()
	if e.Raised() {
		return errRaised
	}
	if err := e.Check(ctx); err != nil || !e.HasChecksums() {
		return withAdvice(err)
	}
	if err := os.Remove(path + partSuffix); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	b := &builder{}
	if b.file, err = openFile(path+partSuffix, cfg, header{salt: e.journal.salt}); err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, b.Close()); err != nil {
			_ = os.Remove(path + partSuffix) // the first error is more useful
		}
	}()
	hasBuckets := false
	point, err := e.Snapshot(ctx, func(w kv.Write) error {
		hasBuckets = hasBuckets || w.Table >= kv.Buckets
		if omitted, err := omit(w); omitted || err != nil {
			return err
		}
		return b.add(w)
	})
	if err == nil && hasBuckets {
		err = b.allowBuckets()
	}
	if err == nil {
		err = b.apply(nil, &point, copyFill)
	}
	if err == nil {
		err = b.publish(dir, path)
	}
	return err
}
