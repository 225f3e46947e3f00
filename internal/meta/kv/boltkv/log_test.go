package boltkv

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"go.etcd.io/bbolt"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

// small opens a store whose logs rotate every few changes.
func small(t *testing.T, dir string, cfg config) *Store {
	t.Helper()
	cfg.noSync = true
	if cfg.disk == nil {
		cfg.disk = vfs.OS
	}
	if cfg.logBytes == 0 {
		cfg.logBytes = 512
	}
	s, err := openStore(dir, storetest.Options(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// TestStoreWithSmallLogs runs the suite for all stores while changes are constantly flushed from the logs into the file.
func TestStoreWithSmallLogs(t *testing.T) {
	storetest.Run(t, func(t *testing.T) store.Store { return small(t, t.TempDir(), config{}) })
}

func TestPlainStore(t *testing.T) {
	storetest.Run(t, func(t *testing.T) store.Store { return small(t, t.TempDir(), config{plain: true}) })
}

// TestTable compares a table with a map and its sorted keys.
func TestTable(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var tab table
	want := map[string]string{}
	for i := range 5000 {
		key, value := fmt.Sprint(r.IntN(2000)), fmt.Sprint(i)
		if _, existed := tab.set(key, []byte(value), 1); existed != (want[key] != "") {
			t.Fatalf("key %s existed: %v", key, existed)
		}
		if want[key] = value; i%3 == 0 {
			tab.remove(key)
			delete(want, key)
		}
	}
	var keys []string
	for key := range want {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	n := tab.heads[0]
	for i, key := range keys {
		if n == nil || n.key != key || string(n.value) != want[key] || tab.byKey[key] != n {
			t.Fatalf("entry %d is %+v, want %s", i, n, key)
		}
		n = n.next
	}
	for range 5000 {
		from := fmt.Sprint(r.IntN(3000))
		i, _ := slices.BinarySearch(keys, from)
		if n := tab.seek(from); (n == nil) != (i == len(keys)) || n != nil && n.key != keys[i] {
			t.Fatalf("seek %s: %+v", from, n)
		}
	}
	if n != nil || len(tab.byKey) != len(keys) {
		t.Error("there is more than there should be")
	}
}

// TestRecordBytes: the records of earlier versions stay readable.
func TestRecordBytes(t *testing.T) {
	const golden = "00000019c75d6dee00000000000000070903" + "000164026869" + "8208" + "0000000000000002" + "05016e03" + "016203"
	want := kv.Commit{Point: kv.Point{Position: 7, LastID: 9}, Writes: []kv.Write{
		{Table: kv.Tree, Key: "d", Value: []byte("hi")}, {Table: kv.Drops, Key: string(key64(2))}, {Table: kv.Settings, Key: "n", Value: []byte("\x01b\x03")}}}
	b, _ := hex.DecodeString(golden)
	number, payload, ok := parseRecord(5, b)
	var back generation
	if err := back.decode(number, payload); !ok || err != nil || !reflect.DeepEqual(back.commit(), want) {
		t.Fatal(ok, err, back.commit())
	}
	// The release that wrote this record had a separate counter for drops.
	written := (&journal{salt: 5}).encode(want)
	if _, got, ok := parseRecord(5, written); !ok || hex.EncodeToString(got) != "0909"+golden[2*headBytes+4:] {
		t.Errorf("read and written it is %x", written)
	}
	if _, _, ok := parseRecord(6, b); ok {
		t.Error("a record of another store is taken")
	}
	for cut := range payload {
		_ = new(generation).decode(number, payload[:cut]) // must not panic
	}
}

// logsOf makes changes that are only in the logs, twelve in each log, and returns the state that a crash would leave.
func logsOf(t *testing.T) (dir string, disk *vfs.Mem) {
	ctx := context.Background()
	dir, disk = t.TempDir(), vfs.NewMem()
	hold := errors.New("not now")
	s := small(t, dir, config{disk: disk, logBytes: 1000, fault: func(*generation) error { return hold }})
	for i := range 24 {
		if _, err := s.Put(ctx, store.Path(fmt.Sprintf("/f%02d", i)), 0, store.Record{Value: []byte("some value, of forty bytes in all: 012345")}, store.Effects{}); err != nil {
			t.Fatal(i, err)
		}
	}
	left := disk.Image(vfs.LoseUnsynced, nil)
	if err := s.Close(); !errors.Is(err, hold) {
		t.Fatalf("the end: %v", err)
	}
	return dir, left
}

// TestDamagedLogs: a torn end is truncated. Damage before the end is reported, and nothing is changed.
func TestDamagedLogs(t *testing.T) {
	const record = 82 // bytes of each record
	flip := func(file int, at int64) func(*vfs.Mem, string) error {
		return func(disk *vfs.Mem, dir string) error {
			return edit(disk, dir, file, func(f vfs.File) error {
				var b [1]byte
				if _, err := f.ReadAt(b[:], at); err != nil {
					return err
				}
				b[0] ^= 4
				_, err := f.WriteAt(b[:], at)
				return err
			})
		}
	}
	cut := func(file int, size int64) func(*vfs.Mem, string) error {
		return func(disk *vfs.Mem, dir string) error {
			return edit(disk, dir, file, func(f vfs.File) error { return f.Truncate(size) })
		}
	}
	for _, c := range []struct {
		name   string
		damage func(*vfs.Mem, string) error
		left   int // files; -1: refused
		where  string
	}{
		{"nothing", func(*vfs.Mem, string) error { return nil }, 24, ""},
		{"a bit of the last record", flip(1, 12*record-1), 23, ""},
		{"the length of the last record", flip(1, 11*record), 23, ""},
		{"the last record is short", cut(1, 12*record-1), 23, ""},
		{"only the head of the last record", cut(1, 11*record+headBytes), 23, ""},
		{"the later log is empty", cut(1, 0), 12, ""},
		{"a bit in the middle", flip(1, 5*record+30), -1, fmt.Sprint("filer.log.1, byte ", 5*record)},
		{"a length in the middle", flip(1, 5*record+3), -1, fmt.Sprint("filer.log.1, byte ", 5*record)},
		{"the first record", flip(1, 30), -1, "filer.log.1, byte 0"},
		{"the end of the log before", flip(0, 12*record-1), -1, fmt.Sprint("filer.log.0, byte ", 11*record)},
		{"the log before is short", cut(0, 7*record), -1, fmt.Sprint("filer.log.0, byte ", 7*record)},
		{"the log before is empty", cut(0, 0), -1, "filer.log.0, byte 0"},
		{"the beginning of the log before", flip(0, 9), -1, "filer.log.0, byte 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, disk := logsOf(t)
			if err := c.damage(disk, dir); err != nil {
				t.Fatal(err)
			}
			s, err := openStore(dir, storetest.Options(), config{disk: disk, logBytes: 1000, noSync: true})
			if c.left < 0 {
				if !errors.Is(err, errDamaged) || !strings.Contains(err.Error(), c.where) {
					t.Fatalf("the store opens with %v, want damage of %s", err, c.where)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			list, err := s.List(context.Background(), "/", store.ListOptions{Limit: 100})
			if err != nil || len(list) != c.left {
				t.Errorf("%d files are left, %v, want %d", len(list), err, c.left)
			}
		})
	}
}

func edit(disk *vfs.Mem, dir string, file int, do func(vfs.File) error) error {
	f, err := disk.OpenFile(filepath.Join(dir, fmt.Sprintf("filer.log.%d", file)), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(do(f), f.Close())
}

// TestFailedRecordStaysDead: a failed change that was followed by other changes does not reappear after a crash, though its bytes are in a log.
func TestFailedRecordStaysDead(t *testing.T) {
	ctx := context.Background()
	dir, disk := t.TempDir(), vfs.NewMem()
	hold := errors.New("not now")
	s := small(t, dir, config{disk: disk, fault: func(*generation) error { return hold }})
	put := func(path store.Path, bytes int) error {
		_, err := s.Put(ctx, path, 0, store.Record{Value: []byte(strings.Repeat("f ", bytes/2))}, store.Effects{})
		return err
	}
	if err := put("/a", 100); err != nil {
		t.Fatal(err)
	}
	disk.SetFault(func(op vfs.Op) error {
		if op.Kind == vfs.OpSync {
			return syscall.EIO
		}
		return nil
	})
	if err := put("/b", 100); !errors.Is(err, store.ErrUnavailable) {
		t.Fatalf("a change that did not get to the disk: %v", err)
	}
	if _, err := s.Find(ctx, "/b"); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("it is there: %v", err)
	}
	disk.SetFault(nil)
	if err := put("/c", 400); err != nil { // into the other log
		t.Fatal(err)
	}
	left := disk.Image(vfs.LoseNothing, nil)
	if err := s.Close(); !errors.Is(err, hold) {
		t.Error(err)
	}
	s = small(t, dir, config{disk: left})
	for path, want := range map[store.Path]error{"/a": nil, "/b": store.ErrNotFound, "/c": nil} {
		if _, err := s.Find(ctx, path); !errors.Is(err, want) {
			t.Errorf("%s after a crash: %v, want %v", path, err, want)
		}
	}
}

// TestFileFails: while the file can't be written, changes succeed until both logs are full. They succeed again when the file is writable.
func TestFileFails(t *testing.T) {
	ctx := context.Background()
	dir := t.TempDir()
	full := errors.New("no room")
	var mu sync.Mutex
	failing := true
	s := small(t, dir, config{fault: func(*generation) error {
		mu.Lock()
		defer mu.Unlock()
		if failing {
			return full
		}
		return nil
	}})
	var made []string
	put := func() error {
		name := fmt.Sprintf("f%03d", len(made))
		_, err := s.Put(ctx, store.Path("/"+name), 0, store.Record{Value: []byte("value")}, store.Effects{Drops: []string{name}})
		if err == nil {
			made = append(made, name)
		}
		return err
	}
	check := func() {
		t.Helper()
		list, err := s.List(ctx, "/", store.ListOptions{Limit: 1000})
		if err != nil || len(list) != len(made) {
			t.Fatalf("%d files, %v, want %d", len(list), err, len(made))
		}
		drops, err := s.Drops(ctx, "", 1000)
		if err != nil || len(drops) != len(made) {
			t.Fatalf("%d drops, %v, want %d", len(drops), err, len(made))
		}
	}
	var err error
	for err == nil && len(made) < 1000 {
		err = put()
	}
	if !errors.Is(err, store.ErrUnavailable) || !errors.Is(err, full) || len(made) < 5 {
		t.Fatalf("after %d changes: %v", len(made), err)
	}
	if err := put(); !errors.Is(err, full) {
		t.Errorf("another change: %v", err)
	}
	check()
	mu.Lock()
	failing = false
	mu.Unlock()
	for range 100 {
		if err := put(); err != nil {
			t.Fatal(err)
		}
	}
	check()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = small(t, dir, config{})
	check()
}

// TestFreePages: a file with few free pages gets its free list with every flush, so that it opens at once after a crash, too. A file with many free
// pages gets the list when it is closed.
func TestFreePages(t *testing.T) {
	isListed := func(dir string) bool {
		b, err := os.ReadFile(filepath.Join(dir, FileName))
		if err != nil {
			t.Fatal(err)
		}
		last := b[:os.Getpagesize()] // the newer of the first two pages says where the list is
		if other := b[os.Getpagesize():]; binary.NativeEndian.Uint64(other[64:]) > binary.NativeEndian.Uint64(last[64:]) {
			last = other
		}
		return binary.NativeEndian.Uint64(last[48:]) != math.MaxUint64
	}
	for listed, want := range map[int]bool{listedPages: true, 0: false} {
		dir := t.TempDir()
		s := small(t, dir, config{listed: listed})
		for i := range 200 {
			if err := s.AddDrops(t.Context(), []string{fmt.Sprintf("%0200d", i)}); err != nil {
				t.Fatal(err)
			}
		}
		_ = s.db.Update(func(*bbolt.Tx) error { // while no flush is running
			if got := isListed(dir); got != want {
				t.Errorf("up to %d pages: the list is there: %v", listed, got)
			}
			return errors.New("nothing to write")
		})
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if !isListed(dir) {
			t.Errorf("up to %d pages: there is no list after the end", listed)
		}
		if drops := storetest.Dropped(t, open(t, dir)); len(drops) != 200 {
			t.Errorf("%d drops", len(drops))
		}
	}
}

// TestReadersSeeOneMoment moves a file back and forth among other files while directories are listed. Each listing must show the file once.
func TestReadersSeeOneMoment(t *testing.T) {
	ctx := context.Background()
	s := small(t, t.TempDir(), config{})
	for i := range 50 {
		if _, err := s.Put(ctx, store.Path(fmt.Sprintf("/n%02d", i)), 0, store.Record{}, store.Effects{}); err != nil {
			t.Fatal(err)
		}
	}
	version, err := s.Put(ctx, "/a", 0, store.Record{}, store.Effects{})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		from, to := store.Path("/a"), store.Path("/z")
		var err error
		for i := 0; i < 400 && err == nil; i++ {
			version, err = s.Rename(ctx, from, version, to, 0, nil, store.Effects{})
			from, to = to, from
		}
		done <- err
	}()
	for {
		list, err := s.List(ctx, "/", store.ListOptions{Limit: 100})
		if err != nil || len(list) != 51 {
			t.Fatalf("%d files, %v, want 51", len(list), err)
		}
		select {
		case err := <-done:
			if err != nil {
				t.Error(err)
			}
			return
		default:
		}
	}
}

// TestFormat1 opens a file that was written before there were logs.
func TestFormat1(t *testing.T) {
	dir := t.TempDir()
	db, err := bbolt.Open(filepath.Join(dir, FileName), 0o644, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		meta, err1 := tx.CreateBucket([]byte(metaName))
		tree, err2 := tx.CreateBucket([]byte(kv.Tree.String()))
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		return errors.Join(meta.Put(formatKey, key64(1)), tree.SetSequence(7),
			tree.Put(append(key64(legacyRoot), "old"...), append(key64(7), "\x00f1"...)))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	s := open(t, dir)
	rec, err := s.Find(context.Background(), "/old")
	if err != nil || rec.Version != 7 || string(rec.Value) != "f1" {
		t.Fatalf("%+v, %v", rec, err)
	}
	if v, err := s.Put(context.Background(), "/old", 7, store.Record{}, store.Effects{}); err != nil || v != 8 {
		t.Errorf("version %d, %v", v, err)
	}
}

// TestSweepGoesOn removes trees while a sweep fails now and then. Every row must be swept once, while drops are constantly taken from the start of
// their queue.
func TestSweepGoesOn(t *testing.T) {
	ctx := context.Background()
	dir, disk := t.TempDir(), vfs.NewMem()
	s := small(t, dir, config{disk: disk, logBytes: 4 << 10})
	want, got := map[string]int{}, map[string]int{}
	put := func(path store.Path, dir bool, value string) store.Version {
		v, err := s.Put(ctx, path, 0, store.Record{Dir: dir, Value: []byte(value)}, store.Effects{})
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	for round := range 3 {
		tops := map[store.Path]store.Version{}
		for a := range 3 {
			top := store.Path(fmt.Sprintf("/r%d-%d", round, a))
			tops[top] = put(top, true, "")
			for b := range 5 {
				below := top + store.Path(fmt.Sprintf("/d%d", b))
				put(below, true, "")
				for c := range 3 {
					fid := fmt.Sprintf("f%d.%d.%d.%d", round, a, b, c)
					put(below+store.Path("/"+fid), false, fid)
					want[fid] = 1
				}
			}
		}
		for top, version := range tops {
			if err := s.RemoveTree(ctx, top, version); err != nil {
				t.Fatal(err)
			}
		}
		for turn, more := 0, true; more; turn++ {
			if turn%3 == 0 {
				disk.SetFault(func(op vfs.Op) error {
					if op.Kind == vfs.OpSync {
						return syscall.EIO
					}
					return nil
				})
				if _, err := s.Sweep(ctx, 4); !errors.Is(err, store.ErrUnavailable) {
					t.Fatalf("a sweep that can't be kept: %v", err)
				}
				disk.SetFault(nil)
			}
			swept, err := s.Sweep(ctx, 4)
			if err != nil {
				t.Fatal(err)
			}
			more = swept.More
			list, err := s.Drops(ctx, "", 3)
			if err == nil {
				err = s.Dropped(ctx, list)
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range list {
				got[d.FID]++
			}
		}
	}
	for fid, n := range storetest.Dropped(t, s) {
		got[fid] += n
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("drops %v, want %v", got, want)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	left := entries(t, dir)
	for _, b := range []kv.Table{kv.Tree, kv.RemovedDirs, kv.Drops} {
		if left[b] != 0 {
			t.Errorf("bucket %s has %d entries", b, left[b])
		}
	}
}

// entries counts the rows of each table in the file of a closed store.
func entries(t *testing.T, dir string) (n [kv.Tables]int) {
	t.Helper()
	db, err := bbolt.Open(filepath.Join(dir, FileName), 0o644, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.View(func(tx *bbolt.Tx) error {
		for b := range n {
			n[b] = tx.Bucket([]byte(kv.Table(b).String())).Stats().KeyN
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}
