package boltkv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/test/thin"
)

const (
	sampleRows = 200
	sampleKey  = "object-%03d"
)

// sample returns a file with 200 files in a directory and 200 objects in a bucket.
func sample(t *testing.T, legacy bool) []byte {
	t.Helper()
	ctx, dir := t.Context(), t.TempDir()
	s := small(t, dir, config{disk: vfs.NewMem(), logBytes: 16 << 10, oldFormat: legacy, listed: listedPages})
	_, err := s.Put(ctx, "/d", 0, store.Record{Dir: true}, store.Effects{})
	_, bucketErr := s.s3.PutBucket(ctx, "b", 0, []byte("bucket"))
	for i := 0; i < sampleRows && err == nil; i++ {
		name, value := fmt.Sprintf(sampleKey, i), bytes.Repeat([]byte("f "), 30)
		if _, err = s.Put(ctx, store.Path("/d/"+name), 0, store.Record{Value: value}, store.Effects{}); err == nil {
			_, err = s.s3.Change(ctx, "b", store.Change{Edits: []store.Edit{{Set: store.Objects, Name: store.Name{Key: name}, Head: value, Body: value}}})
		}
	}
	if err := errors.Join(err, bucketErr, s.Close()); err != nil {
		t.Fatal(err)
	}
	image, err := os.ReadFile(filepath.Join(dir, FileName))
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Clone(image[:(len(bytes.TrimRight(image, "\x00"))/os.Getpagesize()+1)*os.Getpagesize()])
}

// openImage opens a store on a file with this content, and keeps its format.
func openImage(t *testing.T, image []byte) (*Store, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, FileName), image, 0o600); err != nil {
		t.Fatal(err)
	}
	return openStore(dir, storetest.Options(), config{disk: vfs.NewMem(), logBytes: logBytes, listed: listedPages, noSync: true,
		oldFormat: true, startCheck: time.Minute})
}

// spots returns the offsets of a file's used bytes, grouped by kind.
func spots(t *testing.T, image []byte) map[string][]int {
	t.Helper()
	s, err := openImage(t, image)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	found := make(map[string][]int)
	add := func(kind string, p *treePage, start, n uint64) {
		for i := range n {
			found[kind] = append(found[kind], int(p.id*s.db.pageBytes+start+i))
		}
	}
	err = s.db.inspect(func(snap *snapshot) error {
		tables := snap.pages.forScrub().walkTables(snap.tx)
		root := &tables.path[0].treePage
		used, _ := root.parse(root.id, 1, true)
		add("table of tables", root, 0, used)
		for _, b := range []kv.Table{kv.Tree, kv.Rows, kv.Bodies} {
			c := snap.walk(b, snap.pages)
			c.visit = func(p *treePage) {
				add("page header", p, 0, pageHeadBytes)
				add(fmt.Sprint("element, leaf ", p.leaf), p, pageHeadBytes, uint64(p.count*elementBytes))
				for i := range p.count {
					start, n, valueBytes := p.element(i)
					if p.leaf && !s.db.legacy {
						add("value", p, start+n, valueBytes)
					}
					add(fmt.Sprint("key, leaf ", p.leaf), p, start, n)
					if key := string(p.key(i)); strings.Contains(key, "object-000") || strings.Contains(key, "object-199") {
						add("first or last key", p, start, n)
					}
				}
			}
			c.visit(&c.path[0].treePage)
			for c.seek(""); c.key != nil; {
				c.next()
			}
		}
		if !s.db.legacy {
			add("meta pages", &treePage{}, 0, 80)
			add("meta pages", &treePage{id: 1}, 0, 80)
		}
		for id := range snap.pages.count {
			if info, _ := snap.tx.Page(int(id)); info.Type == "freelist" {
				add("free pages", &treePage{id: id}, 0, uint64(pageHeadBytes+8*info.Count))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// countAll walks the tree and all buckets as fs.verify does, and counts files and bodies.
func countAll(ctx context.Context, s *Store) (n int, err error) {
	top, err := s.List(ctx, "/", store.ListOptions{Limit: 10})
	for i := 0; i < len(top) && err == nil; i++ {
		var files []store.Record
		files, err = s.List(ctx, store.Path("/"+top[i].Name), store.ListOptions{Limit: 1000})
		n += len(files)
	}
	list, listErr := s.s3.Buckets(ctx, store.ListOptions{Limit: 10})
	for _, b := range list {
		for set := store.Objects; set <= store.Parts && err == nil; set++ {
			var page store.Page
			page, err = s.s3.Rows(ctx, b.Name, set, store.PageOptions{Limit: 1000, Bodies: true})
			for _, row := range page.Rows {
				if len(row.Body) > 0 {
					n++
				}
			}
		}
	}
	return n, errors.Join(err, listErr)
}

// TestFlippedBitsWithoutChecksums flips one bit of a legacy file at a time. The store never crashes, and either says that it is damaged or shows every row.
// Without checksums a row may change its name unnoticed.
func TestFlippedBitsWithoutChecksums(t *testing.T) {
	thin.Omit(t)
	image := sample(t, true)
	for kind, offsets := range spots(t, image) {
		t.Run(kind, func(t *testing.T) {
			random, noticed := rand.New(rand.NewPCG(26, 1)), 0
			for range flipsOfEachKind {
				at, bit := offsets[random.IntN(len(offsets))], byte(1)<<random.IntN(8)
				image[at] ^= bit
				err := survive(t, image)
				image[at] ^= bit
				if errors.Is(err, store.ErrDamaged) {
					noticed++
				} else if err != nil {
					t.Errorf("bit %#x of byte %d: %v", bit, at, err)
				}
			}
			if noticed == 0 {
				t.Error("no flip was noticed")
			}
		})
	}
}

const flipsOfEachKind = 40

// survive uses a store that may be damaged. It returns store.ErrDamaged if the store says so in time.
func survive(t *testing.T, image []byte) error {
	ctx := t.Context()
	s, err := openImage(t, image)
	if err != nil {
		if strings.Contains(err.Error(), "its format is") {
			return nil
		}
		return err
	}
	defer s.Close()
	for i := 0; i < sampleRows; i += 7 {
		_, _ = s.Find(ctx, store.Path(fmt.Sprintf("/d/"+sampleKey, i)))
		_, _ = s.s3.Row(ctx, "b", store.Objects, store.Name{Key: fmt.Sprintf(sampleKey, i)})
	}
	if n, err := countAll(ctx, s); err == nil && n != 2*sampleRows {
		return fmt.Errorf("listings show %d rows", n)
	}
	if err := s.Check(ctx); err != nil {
		if added := s.AddDrops(ctx, []string{"f"}); !errors.Is(added, store.ErrDamaged) {
			return fmt.Errorf("a damaged store takes a change: %v", added)
		}
		return err
	}
	_, err = countAll(ctx, s)
	return err
}

// flipKey moves the key of an object out of its bucket.
func flipKey(t *testing.T, s *Store, object int) {
	t.Helper()
	f, err := os.OpenFile(s.db.path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	err = s.db.inspect(func(snap *snapshot) error {
		c := snap.walk(kv.Rows, snap.pages)
		c.seek("")
		for range object {
			c.next()
		}
		leaf := c.path[c.depth]
		start, _, _ := leaf.element(leaf.at)
		_, err := f.WriteAt([]byte{c.key[7] ^ 0x40}, int64(leaf.id*s.db.pageBytes+start+7))
		return err
	})
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestFlipWhileRunning: listings notice a key that has left its bucket, wherever it is. The other rows are still served.
func TestFlipWhileRunning(t *testing.T) {
	t.Run("legacy", func(t *testing.T) { flipWhileRunning(t, sample(t, true)) })
	t.Run("checksums", func(t *testing.T) { flipWhileRunning(t, sample(t, false)) })
}

func flipWhileRunning(t *testing.T, image []byte) {
	ctx := t.Context()
	for _, object := range []int{0, 21, sampleRows - 1} {
		s, err := openImage(t, image)
		if err != nil {
			t.Fatal(err)
		}
		flipKey(t, s, object)
		if page, err := s.s3.Rows(ctx, "b", store.Objects, store.PageOptions{Limit: 1000}); !errors.Is(err, store.ErrDamaged) {
			t.Errorf("key %d: the listing has %d rows, %v", object, len(page.Rows), err)
		}
		for i := range sampleRows {
			if _, err := s.s3.Row(ctx, "b", store.Objects, store.Name{Key: fmt.Sprintf(sampleKey, i)}); i != object && err != nil {
				t.Errorf("key %d: object %d: %v", object, i, err)
			}
		}
		if list, err := s.List(ctx, "/d", store.ListOptions{Limit: 1000}); err != nil || len(list) != sampleRows {
			t.Errorf("key %d: the sound directory has %d files, %v", object, len(list), err)
		}
		if _, err := s.Drops(ctx, "", 1); !errors.Is(err, store.ErrDamaged) {
			t.Errorf("key %d: chunks are still deleted: %v", object, err)
		}
		_ = s.Close()
	}
}

// TestDamagedPageIsNotRewritten: a change that was durable before the damage was found stays in the log, and is read after a restart.
func TestDamagedPageIsNotRewritten(t *testing.T) {
	ctx := t.Context()
	s, err := openImage(t, sample(t, false))
	if err != nil {
		t.Fatal(err)
	}
	name := store.Name{Key: "object-021a"}
	if _, err := s.s3.Change(ctx, "b", store.Change{Edits: []store.Edit{{Set: store.Objects, Name: name, Head: []byte("new")}}}); err != nil {
		t.Fatal(err)
	}
	flipKey(t, s, 21)
	if err := s.Close(); !errors.Is(err, store.ErrDamaged) {
		t.Fatalf("the end: %v", err)
	}
	s = small(t, s.dir, config{disk: s.cfg.disk})
	if row, err := s.s3.Row(ctx, "b", store.Objects, name); err != nil || string(row.Head) != "new" {
		t.Errorf("after a restart: %q, %v", row.Head, err)
	}
}

// TestCheckFindsNothingInABusyStore: directories are created, moved and removed between the snapshots that the check reads.
func TestCheckFindsNothingInABusyStore(t *testing.T) {
	t.Run("legacy", func(t *testing.T) { checkBusyStore(t, true) })
	t.Run("checksums", func(t *testing.T) { checkBusyStore(t, false) })
}

func checkBusyStore(t *testing.T, legacy bool) {
	ctx := t.Context()
	s := small(t, t.TempDir(), config{disk: vfs.NewMem(), listed: listedPages, oldFormat: legacy})
	done := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 300 && err == nil; i++ {
			dir := store.Path(fmt.Sprint("/", i))
			version, made := s.Put(ctx, dir, 0, store.Record{Dir: true}, store.Effects{})
			_, inner := s.Put(ctx, dir+"/d", 0, store.Record{Dir: true}, store.Effects{})
			_, filled := s.Put(ctx, dir+"/d/f", 0, store.Record{Value: []byte("f")}, store.Effects{})
			switch {
			case i%50 == 0:
				_, err = s.Rename(ctx, dir, version, dir+"m", 0, nil, store.Effects{})
			case i%2 == 0:
				err = s.RemoveTree(ctx, dir, version)
			default:
				_, err = s.Sweep(ctx, 2)
			}
			err = errors.Join(err, made, inner, filled)
		}
		done <- err
	}()
	for len(done) == 0 {
		if err := s.Check(ctx); err != nil {
			t.Error(err)
			break
		}
	}
	if err := errors.Join(<-done, s.Close()); err != nil {
		t.Fatal(err)
	}
	s = small(t, s.dir, config{disk: s.cfg.disk})
	if err := s.db.inspect(func(snap *snapshot) error { return snap.checkPages(ctx) }); err != nil {
		t.Error(err)
	}
}
