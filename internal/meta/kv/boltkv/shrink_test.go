package boltkv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

const rowBytes = 3000

func rowKey(i int) string { return fmt.Sprintf("%08d", i) }

// setRows sets the bodies from one number up to another, or deletes them if fill is "".
func setRows(t *testing.T, e *Engine, from, to int, fill string) {
	t.Helper()
	err := e.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
		for i := from; i < to; i++ {
			if fill == "" {
				txn.Delete(kv.Bodies, rowKey(i))
			} else {
				txn.Put(kv.Bodies, rowKey(i), []byte(rowKey(i)+strings.Repeat(fill, rowBytes)))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func mustDrain(t *testing.T, e *Engine) {
	t.Helper()
	if err := e.do(e.drain); err != nil {
		t.Fatal(err)
	}
}

// emptied returns an engine with a file of 8 MiB. The deletions of most rows are still in a log.
func emptied(t *testing.T, dir string, cfg config) *Engine {
	t.Helper()
	cfg.logBytes = logBytes
	e := small(t, dir, cfg).Engine
	setRows(t, e, 0, 3000, "a")
	mustDrain(t, e)
	setRows(t, e, 50, 3000, "")
	return e
}

func wantRows(t *testing.T, e *Engine, want map[string]string, what string) {
	t.Helper()
	if got, _ := contentOf(t, e); !maps.Equal(got, want) {
		t.Errorf("%s: %d rows differ from the expected %d rows", what, len(got), len(want))
	}
	if err := e.Check(t.Context()); err != nil {
		t.Errorf("%s: %v", what, err)
	}
}

func wantNoCopy(t *testing.T, dir string) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(dir, FileName+compactSuffix)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the copy is left: %v", err)
	}
}

// crashImage copies the files of a store as a killed process would leave them. Nothing may write meanwhile.
func crashImage(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Error(err)
	}
	return to
}

// faultyDisk reports little free space, or fails to sync a directory.
type faultyDisk struct {
	vfs.FS
	freeBytes  atomic.Uint64
	refuseSync atomic.Bool
}

func newFaultyDisk() *faultyDisk {
	d := &faultyDisk{FS: vfs.OS}
	d.freeBytes.Store(1 << 40)
	return d
}

func (d *faultyDisk) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{TotalBytes: 1 << 40, FreeBytes: d.freeBytes.Load()}, nil
}

func (d *faultyDisk) SyncDir(dir string) error {
	if d.refuseSync.Load() {
		return syscall.EIO
	}
	return d.FS.SyncDir(dir)
}

func TestIdleFileShrinksWhenItHasSpaceAndTheTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, disk := t.TempDir(), newFaultyDisk()
		var hasTurn atomic.Bool
		e := emptied(t, dir, config{disk: disk, shrinkEvery: shrinkInterval, takeTurn: func(context.Context) bool { return hasTurn.Load() }})
		want, point := contentOf(t, e)
		old := e.file()
		hasShrunk := func() bool {
			<-time.After(time.Minute)
			return e.file() != old
		}
		if hasShrunk() {
			t.Fatal("the file has shrunk without a turn")
		}
		disk.freeBytes.Store(300 << 10)
		if hasTurn.Store(true); hasShrunk() {
			t.Fatal("the file has shrunk without space")
		}
		if disk.freeBytes.Store(2 << 20); !hasShrunk() || e.FileBytes() > 512<<10 {
			t.Fatalf("the file has %d bytes", e.FileBytes())
		}
		compact := e.file()
		if <-time.After(time.Hour); e.file() != compact || e.Latest() != point {
			t.Errorf("the compact file was copied again, or its position is %v", e.Latest())
		}
		wantRows(t, e, want, "after the shrink")
	})
}

// Rows change on both sides of the copy's place, and a reader of the old file outlasts the swap.
func TestShrinkDuringUpdates(t *testing.T) {
	dir, random := t.TempDir(), rand.New(rand.NewPCG(3, 4))
	e := small(t, dir, config{logBytes: 64 << 10}).Engine
	const rows = 5 * copyBytes / 2 / rowBytes
	setRows(t, e, 0, rows, "a")
	mustDrain(t, e)
	old := e.file()
	c, err := beginCopy(old, e.cfg)
	steps := 0
	for done := false; !done && err == nil; steps++ {
		done, err = c.step()
		for range 100 {
			i := random.IntN(rows + 100)
			setRows(t, e, i, i+1, []string{"", "b", "c"}[random.IntN(3)])
		}
	}
	if err != nil || steps < 3 {
		t.Fatalf("%d steps: %v", steps, err)
	}
	err = e.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
		txn.Put(kv.Settings, kv.FormatKey, []byte("2"))
		return nil
	})
	if err = errors.Join(err, e.do(e.drain)); err != nil {
		t.Fatal(err)
	}
	setRows(t, e, 0, 1, "d") // only a log has it
	want, _ := contentOf(t, e)
	err = e.View(t.Context(), func(r kv.Reader) error {
		err := e.do(func() error { return (&shrinker{Engine: e}).swap(c) })
		if !bytes.HasPrefix(r.Get(kv.Bodies, rowKey(0)), []byte(rowKey(0)+"d")) {
			t.Error("the reader has lost its row")
		}
		return err
	})
	if err = errors.Join(err, old.Close()); err != nil {
		t.Fatal(err)
	}
	wantRows(t, e, want, "after the swap")
	_ = e.file().inspect(func(s *snapshot) error {
		if s.format != raisedFormat {
			t.Errorf("the copy has format %d", s.format)
		}
		return nil
	})
	wantRows(t, small(t, crashImage(t, dir), config{}).Engine, want, "after a crash")
}

func TestShrinkSurvivesACrashOrAFullDiskAtEachStep(t *testing.T) {
	for failing := 1; ; failing++ {
		dir, steps, crashed := t.TempDir(), 0, ""
		e := emptied(t, dir, config{fault: func(g *generation) error {
			if g != nil {
				return nil
			}
			if steps++; steps != failing {
				return nil
			}
			crashed = crashImage(t, dir)
			return syscall.ENOSPC
		}})
		mustDrain(t, e)
		setRows(t, e, 40, 60, "b") // only a log has them
		want, _ := contentOf(t, e)
		old := e.file()
		err := (&shrinker{Engine: e}).shrink()
		isLast := steps < failing
		if isLast {
			crashed = crashImage(t, dir)
		}
		if (err == nil) != isLast || (e.file() != old) != isLast || isLast && steps < 3 {
			t.Fatalf("step %d of %d: %v", failing, steps, err)
		}
		wantRows(t, e, want, fmt.Sprint("a full disk at step ", failing))
		wantRows(t, small(t, crashed, config{}).Engine, want, fmt.Sprint("a crash at step ", failing))
		wantNoCopy(t, dir)
		wantNoCopy(t, crashed)
		setRows(t, e, 0, 1, "c")
		if mustDrain(t, e); isLast {
			return
		}
	}
}

// Until the new name is durable, a loss of power brings the old file back. The logs must still fit that file.
func TestShrunkFileTakesNoFlushBeforeItsNameIsDurable(t *testing.T) {
	dir, disk := t.TempDir(), newFaultyDisk()
	e := emptied(t, dir, config{disk: disk})
	mustDrain(t, e)
	before := crashImage(t, dir)
	disk.refuseSync.Store(true)
	if err := (&shrinker{Engine: e}).shrink(); err != nil {
		t.Fatal(err)
	}
	setRows(t, e, 0, 10, "b")
	want, _ := contentOf(t, e)
	if err := e.do(e.settle); !errors.Is(err, syscall.EIO) {
		t.Errorf("a flush: %v", err)
	}
	after := crashImage(t, dir)
	if err := os.Rename(filepath.Join(before, FileName), filepath.Join(after, FileName)); err != nil {
		t.Fatal(err)
	}
	wantRows(t, small(t, after, config{}).Engine, want, "with the old file")
	disk.refuseSync.Store(false)
	mustDrain(t, e)
}

// outdate makes the disk lose the last write to the table of bodies, which has one row.
func outdate(t *testing.T, e *Engine) {
	t.Helper()
	write := func(fill string) (p *treePage) {
		setRows(t, e, 0, 1, fill)
		mustDrain(t, e)
		_ = e.db.inspect(func(s *snapshot) error { p = s.roots[kv.Bodies]; return nil })
		return p
	}
	old := write("a")
	overwrite(t, e.db.path, old.data[8:], int64(write("b").id*e.db.pageBytes+8))
	_ = e.db.write(func() error { e.db.layout.Store(nil); return nil })
}

func TestShrinkDoesNotHideAnOutdatedRow(t *testing.T) {
	dir := t.TempDir()
	e := small(t, dir, config{}).Engine
	outdate(t, e)
	if err := (&shrinker{Engine: e}).shrink(); !errors.Is(err, errCopyDiffers) || !errors.Is(e.Damage(), store.ErrDamaged) {
		t.Errorf("%v, with the damage %v", err, e.Damage())
	}
	wantNoCopy(t, dir)
}

// A flush that ended in the old file after the swap would release rows that the new file lacks.
func TestSwapWaitsForARunningFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var holds atomic.Bool
		release, swapped := make(chan struct{}), make(chan error, 1)
		e := emptied(t, t.TempDir(), config{fault: func(g *generation) error {
			if g != nil && holds.Load() {
				<-release
			}
			return nil
		}})
		want, _ := contentOf(t, e)
		old, s := e.file(), &shrinker{Engine: e}
		c, err := beginCopy(old, e.cfg)
		if err == nil {
			err = s.fill(c, 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		holds.Store(true)
		go func() {
			swapped <- e.do(func() error {
				err := e.cutLog()
				e.freeze()
				return errors.Join(err, s.swap(c))
			})
		}()
		if synctest.Wait(); e.file() != old {
			t.Error("the file was replaced during a flush")
		}
		close(release)
		if err := errors.Join(<-swapped, old.Close()); err != nil {
			t.Fatal(err)
		}
		wantRows(t, e, want, "after the swap")
	})
}

// A new file would look sound, and nobody would fetch or restore the store.
func TestShrinkDoesNotReplaceADamagedFile(t *testing.T) {
	e := small(t, t.TempDir(), config{}).Engine
	setRows(t, e, 0, 1, "a")
	mustDrain(t, e)
	old := e.file()
	old.damage.Store(new(store.ErrDamaged))
	if err := (&shrinker{Engine: e}).shrink(); !errors.Is(err, store.ErrDamaged) || e.file() != old {
		t.Errorf("the file was replaced: %v", err)
	}
}

func TestShrinkerReusesNoLogWhoseFlushHasFailed(t *testing.T) {
	var fails atomic.Bool
	e := emptied(t, t.TempDir(), config{fault: func(*generation) error {
		if fails.Load() {
			return syscall.EIO
		}
		return nil
	}})
	setRows(t, e, 0, 1, "b")
	fails.Store(true)
	_ = e.do(func() error {
		e.freeze()
		return e.thaw(<-e.flushed)
	})
	setRows(t, e, 10, 3000, "")
	want, _ := contentOf(t, e)
	err := e.do(func() error {
		_, err := (&shrinker{Engine: e}).lookAtFilling()
		return err
	})
	fails.Store(false)
	wantRows(t, e, want, fmt.Sprint("after the look, with the error ", err))
}

// On a full disk, deletions reach the file before the rest of their log does.
func TestOnlyDeletionsAreAppliedAhead(t *testing.T) {
	e := small(t, t.TempDir(), config{logBytes: logBytes}).Engine
	setRows(t, e, 0, 2, "a")
	mustDrain(t, e)
	setRows(t, e, 0, 1, "")
	setRows(t, e, 1, 2, "b")
	err := errors.Join(e.do(func() error { return e.deleteAhead(e.active) }), e.file().inspect(func(s *snapshot) error {
		deleted, _ := s.get(kv.Bodies, rowKey(0))
		replaced, err := s.get(kv.Bodies, rowKey(1))
		if deleted != nil || !bytes.HasSuffix(replaced, []byte("a")) {
			t.Errorf("the file has %.10q and %.10q", deleted, replaced)
		}
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
}
