//go:build integration

package boltkv

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/test/loopdisk"
)

// TestBadSectorsInTheFile lets each reader meet a bad sector in each kind of page.
func TestBadSectorsInTheFile(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	disk, image := loopdisk.NewWithSectors(t, filepath.Join(t.TempDir(), "disk"), "128M"), sample(t, false)
	want, at := contentsOf(t, mustOpenImage(t, image).Engine), spots(t, image)
	rows := 0
	for _, table := range want {
		rows += len(table)
	}
	cfg := config{disk: vfs.NewMem(), logBytes: logBytes, listed: listedPages, startCheck: time.Minute}
	for _, c := range []struct {
		page   string
		offset int
		lost   int // rows, at most
	}{
		{"first", 0, 0},
		{"second", os.Getpagesize(), 0},
		{"root", at["table of tables"][0], rows},
		{"branch", at["key, leaf false"][0], 0},
		{"leaf", at["value"][len(at["value"])/2], 50},
		{"free list", at["free pages"][0], 0},
	} {
		for _, reader := range []string{"start", "reads", "scrub", "salvage"} {
			t.Run(c.page+"/"+reader, func(t *testing.T) {
				dir := filepath.Join(disk.Dir, c.page+" "+reader)
				path := filepath.Join(dir, FileName)
				if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(path, image, 0o600)); err != nil {
					t.Fatal(err)
				}
				spoil := func() {
					// The read takes long enough for Go to send its signal for preemption.
					if err := disk.Break(loopdisk.BadSector{Path: path, Offset: int64(c.offset), Delay: 40 * time.Millisecond}); err != nil {
						t.Fatal(err)
					}
				}
				stopped := reader == "start" || reader == "salvage"
				if stopped {
					spoil()
					uncache(t, path)
				}
				if reader == "salvage" {
					got, err := Salvage(t.Context(), dir, t.TempDir(), func(string) {})
					if got.Rows < rows-c.lost || !got.Damaged && !errors.Is(err, store.ErrDamaged) {
						t.Errorf("%+v of %d rows, %v", got, rows, err)
					}
					return
				}
				s, err := openStore(dir, storetest.Options(), cfg)
				if err == nil {
					if !stopped {
						spoil()
					}
					if reader == "scrub" {
						_ = s.Check(t.Context())
					} else if err := want.wrongAnswer(t, s.Engine); err != nil {
						t.Error(err)
					}
					// Some pages are read only for a change of the file.
					_ = s.db.apply([]kv.Write{{Table: kv.Settings, Key: "k", Value: []byte("v")}}, nil, 0)
					_ = s.Check(t.Context())
					err = s.Damage()
					_ = s.Close()
				}
				if !errors.Is(err, store.ErrDamaged) || !strings.Contains(err.Error(), path) {
					t.Errorf("got %v, want damage of the file", err)
				}
			})
		}
	}
}

// uncache drops a file from memory, as a restart of the machine does.
func uncache(t *testing.T, path string) {
	t.Helper()
	f, err := vfs.OS.OpenFile(path, os.O_RDONLY, 0)
	if err == nil {
		err = errors.Join(f.(vfs.Uncacher).Uncache(0, 0), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}
