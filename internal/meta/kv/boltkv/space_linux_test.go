//go:build integration

package boltkv

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/disk/vfs"
	"weed/internal/test/need"
)

func smallDisk(t *testing.T, size string) string {
	t.Helper()
	dir := t.TempDir()
	need.Root(t, "mount a small disk", syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size))
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func fileOf(i int) store.Path { return store.Path(fmt.Sprintf("/%06d", i*7919%1_000_000)) }

func putFile(t *testing.T, s *Store, i int) error {
	_, err := s.Put(t.Context(), fileOf(i), 0, store.Record{Value: []byte(strings.Repeat("f ", 500))}, store.Effects{})
	return err
}

// awaitPut waits until writes succeed again.
func awaitPut(t *testing.T, s *Store, i int) {
	t.Helper()
	retry := time.NewTicker(10 * time.Millisecond)
	defer retry.Stop()
	for deadline := time.Now().Add(time.Minute); ; <-retry.C {
		err := putFile(t, s, i)
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("writes do not come back:", err)
		}
	}
}

func removeFiles(t *testing.T, s *Store, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		rec, err := s.Find(t.Context(), fileOf(i))
		if err == nil {
			err = s.Remove(t.Context(), fileOf(i), rec.Version, store.Effects{})
		}
		if err != nil {
			t.Fatalf("remove file %d: %v", i, err)
		}
	}
}

func wantFiles(t *testing.T, s *Store, n int) {
	t.Helper()
	list, err := s.List(t.Context(), "/", store.ListOptions{Limit: store.MaxListLimit})
	if err := errors.Join(err, s.Check(t.Context())); err != nil || len(list) != n {
		t.Fatalf("%d files, want %d: %v", len(list), n, err)
	}
}

// TestStoreFillsItsDisk: the store opens on the disk that it has filled, and deletions alone bring writes back, again and again.
func TestStoreFillsItsDisk(t *testing.T) {
	dir := smallDisk(t, "4m")
	s, first, next := open(t, dir), 0, 0
	for range 4 {
		before := next
		var err error
		for ; err == nil; next++ {
			err = putFile(t, s, next)
		}
		if next--; !errors.Is(err, syscall.ENOSPC) || next-before < 300 {
			t.Fatalf("after %d files: %v", next-before, err)
		}
		_ = s.Close() // the last changes may stay in the log
		s = open(t, dir)
		wantFiles(t, s, next-first)
		removeFiles(t, s, first, (first+next)/2)
		awaitPut(t, s, next)
		first, next = (first+next)/2, next+1
	}
}

// TestOthersFillTheDisk: the logs hold more than the file has space for. The store still opens, and continues the log.
func TestOthersFillTheDisk(t *testing.T) {
	const files = 3000
	dir := smallDisk(t, "80m")
	hold := errors.New("not now")
	s, err := openStore(dir, storetest.Options(), config{disk: vfs.OS, logBytes: 2 << 20, reserveBytes: reserveBytes, listed: listedPages,
		fault: func(*generation) error { return hold }})
	for i := 0; i < files && err == nil; i++ {
		err = putFile(t, s, i)
	}
	if err != nil || !errors.Is(s.Close(), hold) {
		t.Fatal(err)
	}
	filler, err := os.Create(filepath.Join(dir, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	for round := range 2 {
		for block := make([]byte, 1<<20); err == nil; {
			_, err = filler.Write(block)
		}
		s, err = open(t, dir), nil
		wantFiles(t, s, files-100*round)
		if err := putFile(t, s, files); !errors.Is(err, store.ErrFull) || !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("a new file: %v", err)
		}
		removeFiles(t, s, 100*round, 100*(round+1))
		if round == 0 && !errors.Is(s.Close(), syscall.ENOSPC) {
			t.Fatal("the file has taken the logs' changes: the test proves nothing")
		}
	}
	if err := filler.Truncate(0); err != nil {
		t.Fatal(err)
	}
	awaitPut(t, s, files)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	wantFiles(t, open(t, dir), files-200+1)
}
