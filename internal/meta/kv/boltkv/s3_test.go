package boltkv

import (
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"go.etcd.io/bbolt"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

// TestBuckets runs with logs that hold all changes, and with logs that rotate every few changes.
func TestBuckets(t *testing.T) {
	for _, bytes := range []int64{logBytes, 512} {
		t.Run(fmt.Sprint(bytes), func(t *testing.T) {
			storetest.RunBuckets(t, func(t *testing.T) store.Store {
				return small(t, t.TempDir(), config{disk: vfs.NewMem(), logBytes: bytes})
			})
		})
	}
}

// frozen copies a store that commit 0.1.0 wrote into a directory. Some of its changes are only in the logs.
func frozen(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for _, name := range []string{"filer.db", "filer.log.0", "filer.log.1"} {
		f, err := os.Open(filepath.Join("testdata", "0.1.0", name+".gz"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		z, err := gzip.NewReader(f)
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(z)
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, name), b, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func formatOf(t *testing.T, s *Store) (format uint64) {
	t.Helper()
	err := s.db.View(func(tx *bbolt.Tx) error {
		format = binary.BigEndian.Uint64(tx.Bucket([]byte(metaName)).Get(formatKey))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return format
}

// TestFrozenStore opens a store of format 2 without loss. Without a migration, the release that wrote the store can still open it. The first bucket
// raises the format, and that release then refuses the store.
func TestFrozenStore(t *testing.T) {
	t.Run("migrated", func(t *testing.T) { frozenStore(t, config{}, format, format) })
	t.Run("as it is", func(t *testing.T) { frozenStore(t, config{oldFormat: true}, 2, 4) })
}

func frozenStore(t *testing.T, cfg config, before, withBucket uint64) {
	ctx, dir := context.Background(), frozen(t)
	s := small(t, dir, cfg)
	var got []string
	for _, path := range []store.Path{"/", "/d"} {
		list, err := s.List(ctx, path, store.ListOptions{Limit: 10})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range list {
			got = append(got, fmt.Sprintf("%s %s", r.Name, r.Value))
		}
	}
	if want := []string{"d ", "a 1,01", "b 3,01_2", "f 4,01"}; !reflect.DeepEqual(got, want) {
		t.Errorf("records %q, want %q", got, want)
	}
	claims, err := s.Claims(ctx)
	if err != nil || len(claims) != 1 || claims[0].ID != "c1" || claims[0].Count != 10 {
		t.Errorf("claims %+v, %v", claims, err)
	}
	if v, _, err := s.Setting(ctx, "namespace"); string(v) != "0123456789abcdef" || err != nil {
		t.Errorf("namespace %q, %v", v, err)
	}
	if moves, err := s.Moves(ctx); moves != 1 || err != nil {
		t.Errorf("%d moves, %v", moves, err)
	}
	_, err = s.Sweep(ctx, 10)
	if err := errors.Join(err, s.ReleaseClaim(ctx, "c1", 4)); err != nil {
		t.Fatal(err)
	}
	if drops, want := storetest.Dropped(t, s), map[string]int{"9,01": 1, "9,02": 1, "2,01": 1, "2,02": 1, "3,01": 1, "3,01_1": 1, "3,01_3": 1}; !reflect.DeepEqual(drops, want) {
		t.Errorf("drops %v, want %v", drops, want)
	}

	if f := formatOf(t, s); f != before {
		t.Errorf("the format is %d before there is a bucket", f)
	}
	b, _ := s.Buckets()
	if _, err := b.PutBucket(ctx, "b", 0, []byte("v")); err != nil {
		t.Fatal(err)
	}
	if f := formatOf(t, s); f != withBucket {
		t.Errorf("the format is %d with a bucket", f)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	b, _ = open(t, dir).Buckets()
	if rec, err := b.Bucket(ctx, "b"); err != nil || string(rec.Value) != "v" {
		t.Errorf("%+v, %v", rec, err)
	}
}

// TestFormat3 opens a file whose bodies are stored under the names of their rows. Writing, replacing or sweeping a row leaves no old body.
func TestFormat3(t *testing.T) {
	ctx, dir := context.Background(), t.TempDir()
	s := small(t, dir, config{oldFormat: true})
	b, _ := s.Buckets()
	version, err := b.PutBucket(ctx, "b", 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	names := []store.Name{{Key: "kept"}, {Key: "removed"}, {Key: "replaced"}}
	rows := map[string]store.Version{}
	for _, name := range names {
		if rows[name.Key], err = b.Change(ctx, "b", store.Change{Edits: []store.Edit{{Set: store.Parts, Name: name, Head: []byte("1 ")}}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	db, err := bbolt.Open(filepath.Join(dir, FileName), 0o644, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		for _, name := range names {
			key := append(append(key64(uint64(version)), byte(store.Parts)), name.Text()...)
			row := append([]byte{}, tx.Bucket([]byte(kv.Rows.String())).Get(key)...)
			row[8] = 1
			err1 := tx.Bucket([]byte(kv.Rows.String())).Put(key, row)
			if err := errors.Join(err1, tx.Bucket([]byte(kv.Bodies.String())).Put(key, []byte("2 "+name.Key))); err != nil {
				return err
			}
		}
		return tx.Bucket([]byte(metaName)).Put(formatKey, key64(3))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}

	s = small(t, dir, config{})
	if f := formatOf(t, s); f != format {
		t.Errorf("the format is %d", f)
	}
	b, _ = s.Buckets()
	_, err1 := b.Change(ctx, "b", store.Change{Edits: []store.Edit{{Set: store.Parts, Name: names[1], Was: rows["removed"], Do: store.Remove}}})
	_, err2 := b.Change(ctx, "b", store.Change{Edits: []store.Edit{{Set: store.Parts, Name: names[2], Was: rows["replaced"], Head: []byte("3 "), Body: []byte("4 ")}}})
	page, err3 := b.Rows(ctx, "b", store.Parts, store.PageOptions{Limit: 10, Bodies: true})
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, row := range page.Rows {
		one, err := b.Row(ctx, "b", store.Parts, row.Name)
		if err != nil || string(one.Body) != string(row.Body) {
			t.Errorf("%s: %q and %q, %v", row.Key, one.Body, row.Body, err)
		}
		got = append(got, fmt.Sprintf("%s %s%s", row.Key, row.Head, row.Body))
	}
	if want := []string{"kept 1 2 kept", "replaced 3 4 "}; !reflect.DeepEqual(got, want) {
		t.Errorf("rows %q, want %q", got, want)
	}
	if err := b.RemoveBucket(ctx, "b", version); err != nil {
		t.Fatal(err)
	}
	if swept, err := s.Sweep(ctx, 10); swept.Records != 2 || err != nil {
		t.Errorf("%+v, %v", swept, err)
	}
	if drops, want := storetest.Dropped(t, s), map[string]int{"1": 1, "2": 1, "kept": 1, "3": 1, "4": 1}; !reflect.DeepEqual(drops, want) {
		t.Errorf("drops %v, want %v", drops, want)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if left := entries(t, dir); left[kv.Rows]+left[kv.Bodies] != 0 {
		t.Errorf("%d rows and %d bodies are left", left[kv.Rows], left[kv.Bodies])
	}
}

// TestSweepIsBounded: the rows of a removed bucket are swept in batches, including rows with many chunks. Nothing stays in the file.
func TestSweepIsBounded(t *testing.T) {
	ctx, dir := context.Background(), t.TempDir()
	s := small(t, dir, config{disk: vfs.NewMem(), logBytes: logBytes})
	b, _ := s.Buckets()
	version, err := b.PutBucket(ctx, "b", 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	body := make([]byte, 0, 12_000)
	for i := range 2000 {
		body = fmt.Appendf(body, "%d ", i)
	}
	c := store.Change{}
	for i := range 20 {
		c.Edits = append(c.Edits, store.Edit{Set: store.Parts, Name: store.Name{Key: "u", ID: fmt.Sprintf("%02d", i)}, Body: body})
	}
	if _, err := b.Change(ctx, "b", c); err != nil {
		t.Fatal(err)
	}
	was := store.Version(0)
	for _, e := range []store.Edit{{Body: body}, {}, {Body: body}, {Do: store.Remove}} {
		e.Set, e.Name, e.Was = store.Objects, store.Name{Key: "o"}, was
		if was, err = b.Change(ctx, "b", store.Change{Edits: []store.Edit{e}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.RemoveBucket(ctx, "b", version); err != nil {
		t.Fatal(err)
	}
	var sweeps []int
	for more := true; more; {
		swept, err := s.Sweep(ctx, 1000)
		if err != nil {
			t.Fatal(err)
		}
		sweeps, more = append(sweeps, swept.Records), swept.More
	}
	if !reflect.DeepEqual(sweeps, []int{9, 9, 2}) {
		t.Errorf("rows in each sweep: %v", sweeps)
	}
	if drops := storetest.Dropped(t, s); len(drops) != 2000 || drops["7"] != 20 {
		t.Errorf("%d drops, of one chunk %d", len(drops), drops["7"])
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	left := entries(t, dir)
	for _, b := range []kv.Table{kv.Buckets, kv.Rows, kv.Bodies, kv.RemovedRows, kv.Drops} {
		if left[b] != 0 {
			t.Errorf("bucket %s has %d entries", b, left[b])
		}
	}
}

func BenchmarkRows(b *testing.B) {
	s, err := openStore(b.TempDir(), storetest.Options(), config{disk: vfs.OS, logBytes: logBytes, noSync: true})
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	storetest.BenchmarkRows(b, s)
}

// TestBucketRaces lets clients change the same objects and uploads at once.
func TestBucketRaces(t *testing.T) {
	storetest.RunSharedBuckets(t, 1000, func(t *testing.T) (a, b store.Store) {
		s := small(t, t.TempDir(), config{disk: vfs.NewMem()})
		return s, s
	})
}
