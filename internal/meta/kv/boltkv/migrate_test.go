package boltkv

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/meta/kvstore"
)

// largeLegacy returns a directory with a legacy file that a migration copies in three transactions.
func largeLegacy(t *testing.T) (dir string, rows contents) {
	s := mustOpenImage(t, sample(t, true))
	for i := range 20 {
		if _, err := s.Put(t.Context(), store.Path(fmt.Sprint("/", i)), 0, store.Record{Value: make([]byte, 1<<20)}, store.Effects{}); err != nil {
			t.Fatal(err)
		}
	}
	rows = contentsOf(t, s.Engine)
	return mustClose(t, s), rows
}

func wantContents(t *testing.T, s *Store, checksums bool, want contents) {
	t.Helper()
	if got := contentsOf(t, s.Engine); s.HasChecksums() != checksums || !slices.EqualFunc(got[:], want[:], maps.Equal) {
		t.Errorf("the store has other rows, or its checksums are %v", s.HasChecksums())
	}
	if _, err := os.Stat(s.db.path + partSuffix); !errors.Is(err, os.ErrNotExist) || s.Check(t.Context()) != nil {
		t.Errorf("the unfinished copy: %v; damage: %v", err, s.Damage())
	}
}

// interrupt returns a copy of dir as a crash before the last step of its migration leaves it.
func interrupt(t *testing.T, dir string) (crashed string) {
	crashed, steps := t.TempDir(), 0
	mustClose(t, small(t, dir, config{disk: vfs.NewMem(), fault: func(*generation) error {
		if steps++; steps == 3 {
			return os.CopyFS(crashed, os.DirFS(dir))
		}
		return nil
	}}))
	return crashed
}

func migrate(t *testing.T, dir string) (s *Store, steps int) {
	return small(t, dir, config{disk: vfs.NewMem(), fault: func(*generation) error { steps++; return nil }}), steps
}

func TestMigrationResumes(t *testing.T) {
	dir, want := largeLegacy(t)
	crashed := interrupt(t, dir)
	wantContents(t, open(t, dir), true, want)
	s, steps := migrate(t, crashed)
	if wantContents(t, s, true, want); steps != 1 {
		t.Errorf("%d steps after the crash, want 1", steps)
	}
}

// After the crash the older release runs again, and changes a row that was already copied.
func TestMigrationRestartsAfterAChange(t *testing.T) {
	dir, _ := largeLegacy(t)
	dir = interrupt(t, dir)
	s := small(t, dir, config{disk: vfs.NewMem(), oldFormat: true})
	if _, err := s.Put(t.Context(), "/00", 0, store.Record{}, store.Effects{}); err != nil {
		t.Fatal(err)
	}
	want := contentsOf(t, s.Engine)
	s, _ = migrate(t, mustClose(t, s))
	wantContents(t, s, true, want)
}

// almostFull is a disk with 1 MiB of free space.
type almostFull struct{ vfs.FS }

func (almostFull) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{TotalBytes: 1 << 30, FreeBytes: 1 << 20}, nil
}

func TestLegacyFileIsServedIfItCannotMigrate(t *testing.T) {
	image := sample(t, true)
	for name, cfg := range map[string]config{
		"no space":       {disk: almostFull{vfs.NewMem()}},
		"the copy fails": {disk: vfs.NewMem(), fault: func(*generation) error { return errors.New("broken") }},
	} {
		t.Run(name, func(t *testing.T) {
			s := mustOpenImage(t, image)
			want := contentsOf(t, s.Engine)
			s = small(t, mustClose(t, s), cfg)
			if wantContents(t, s, false, want); s.AddDrops(t.Context(), []string{"f"}) != nil {
				t.Error("it takes no change")
			}
		})
	}
	t.Run("damage", func(t *testing.T) {
		s := mustOpenImage(t, image)
		flipKey(t, s, 21)
		if s = small(t, mustClose(t, s), config{disk: vfs.NewMem()}); s.HasChecksums() || s.Damage() == nil {
			t.Error("damaged rows have got checksums")
		}
	})
}

func TestDowngrade(t *testing.T) {
	for wantFormat, dir := range map[uint64]string{legacyTree: frozen(t), legacyS3: mustClose(t, mustOpenImage(t, sample(t, false)))} {
		s := open(t, dir)
		if _, err := s.SetSetting(t.Context(), "omitted", 0, nil); err != nil {
			t.Fatal(err)
		}
		want, point := contentsOf(t, s.Engine), s.Point
		delete(want[kv.Settings], "omitted")
		if err := Downgrade(t.Context(), mustClose(t, s), func(w kv.Write) (bool, error) { return w.Key == "omitted", nil }); err != nil {
			t.Fatal(err)
		}
		s = small(t, dir, config{oldFormat: true})
		if wantContents(t, s, false, want); formatOf(t, s) != wantFormat || s.Point != point {
			t.Errorf("%s has format %d at %v, want %d at %v", filepath.Base(dir), formatOf(t, s), s.Point, wantFormat, point)
		}
	}
}

// A file of an older release has no checksums that could tell its tables apart. A flipped bit in a name must not keep its rows from being saved.
func TestSalvageWithADamagedName(t *testing.T) {
	for _, name := range []string{metaName, kv.Settings.String(), legacySalt} {
		dir, to := t.TempDir(), t.TempDir()
		e, err := openWith(dir, config{disk: vfs.OS, logBytes: logBytes, oldFormat: true})
		if err != nil {
			t.Fatal(err)
		}
		_, err = kvstore.New(e, storetest.Options()).SetSetting(t.Context(), "key", 0, []byte("value"))
		if err := errors.Join(err, e.Close()); err != nil {
			t.Fatal(err)
		}
		image, err := os.ReadFile(filepath.Join(dir, FileName))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, FileName), bytes.ReplaceAll(image, []byte(name), []byte(name[:2]+"!"+name[3:])), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		if report, err := Salvage(t.Context(), dir, to, func(string) {}); err != nil || !report.Damaged || report.Rows != 1 {
			t.Errorf("%s: %+v, %v", name, report, err)
		}
	}
}

func TestMigrationResumesOnlyAnIntactCopyOfItsOwn(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		s := mustOpenImage(t, sample(t, false))
		h, err := s.db.header()
		if err != nil {
			t.Fatal(err)
		}
		if damaged {
			flipKey(t, s, 21)
		} else {
			h.salt++
		}
		f, err := openPart(filepath.Join(mustClose(t, s), FileName), usual, header{Point: h.Point, salt: h.salt})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := f.header(); errors.Join(err, f.Close()) != nil || got.tables == h.tables {
			t.Errorf("damaged: %t; the copy keeps its rows: %v", damaged, err)
		}
	}
}

// The old format has no checksums, so the damage would never be found again.
func TestDamagedFileIsNotDowngraded(t *testing.T) {
	s := small(t, t.TempDir(), config{})
	outdate(t, s.Engine)
	dir := mustClose(t, s)
	if err := Downgrade(t.Context(), dir, func(kv.Write) (bool, error) { return false, nil }); !errors.Is(err, store.ErrDamaged) || !open(t, dir).HasChecksums() {
		t.Errorf("the file was replaced: %v", err)
	}
}
