package boltkv

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"

	"go.etcd.io/bbolt"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/disk/vfs"
	"weed/internal/test/thin"
)

const (
	crashWriters = 3
	crashSteps   = 14
	crashLog     = 300 // bytes of a log: it rotates every few changes
)

// history holds the number of each writer's last acknowledged step. Step k puts "vk" into the writer's record, but every third step removes the
// record. Every step adds a drop, and every put uses a fid of a claim.
type history struct {
	at    place
	mu    sync.Mutex
	acked [crashWriters]int
	made  [crashWriters]bool // whether the writer's claim was created
}

func (h *history) copy() *history {
	h.mu.Lock()
	defer h.mu.Unlock()
	return &history{at: h.at, acked: h.acked, made: h.made}
}

func crashClaim(w int) string { return fmt.Sprintf("c%d", w) }
func removes(step int) bool   { return step%3 == 0 }

// place is where the writers have their records.
type place interface {
	find(s *Store, w int) (store.Version, string, error)
	put(s *Store, w int, was store.Version, value string, e store.Effects) error
	remove(s *Store, w int, was store.Version, e store.Effects) error
}

// places lists the places that every crash test covers.
var places = map[string]place{"tree": inTree{}, "bucket": inBucket{}}

// inTree stores the records as files.
type inTree struct{}

func (inTree) path(w int) store.Path { return store.Path(fmt.Sprintf("/w%d", w)) }

func (p inTree) find(s *Store, w int) (store.Version, string, error) {
	rec, err := s.Find(context.Background(), p.path(w))
	return rec.Version, string(rec.Value), err
}

func (p inTree) put(s *Store, w int, was store.Version, value string, e store.Effects) error {
	_, err := s.Put(context.Background(), p.path(w), was, store.Record{Value: []byte(value)}, e)
	return err
}

func (p inTree) remove(s *Store, w int, was store.Version, e store.Effects) error {
	return s.Remove(context.Background(), p.path(w), was, e)
}

// inBucket stores the records as objects. Each object has a second row that changes with it, and is never removed.
type inBucket struct{}

var errHalf = errors.New("half of a change is there")

func (inBucket) find(s *Store, w int) (store.Version, string, error) {
	ctx, b, name := context.Background(), s.s3, store.Name{Key: fmt.Sprint(w)}
	beside, err := b.Row(ctx, "b", store.History, name)
	if errors.Is(err, store.ErrNoBucket) || errors.Is(err, store.ErrNotFound) {
		return 0, "", store.ErrNotFound
	}
	if err != nil {
		return 0, "", err
	}
	row, err := b.Row(ctx, "b", store.Objects, name)
	if string(beside.Head) != string(row.Body) && (err == nil || errors.Is(err, store.ErrNotFound)) {
		err = errHalf
	}
	return row.Version, string(row.Body), err
}

func (inBucket) change(s *Store, w int, beside string, edit store.Edit, e store.Effects) error {
	ctx, b, name := context.Background(), s.s3, store.Name{Key: fmt.Sprint(w)}
	if _, err := b.PutBucket(ctx, "b", 0, nil); err != nil && !errors.Is(err, store.ErrConflict) {
		return err
	}
	now, err := b.Row(ctx, "b", store.History, name)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return err
	}
	edit.Set, edit.Name = store.Objects, name
	_, err = b.Change(ctx, "b", store.Change{Effects: e, Edits: []store.Edit{edit,
		{Set: store.History, Name: name, Was: now.Version, Head: []byte(beside)}}})
	return err
}

func (p inBucket) put(s *Store, w int, was store.Version, value string, e store.Effects) error {
	return p.change(s, w, value, store.Edit{Was: was, Body: []byte(value)}, e)
}

func (p inBucket) remove(s *Store, w int, was store.Version, e store.Effects) error {
	return p.change(s, w, "", store.Edit{Was: was, Do: store.Remove}, e)
}

// write runs one writer. Each step is retried until it succeeds, up to tries times.
func (h *history) write(s *Store, w, tries int) {
	ctx := context.Background()
	claim := store.Claim{ID: crashClaim(w), FID: fmt.Sprintf("%d,01", w+1), Count: crashSteps + 1}
	made := attempt(tries, func() error {
		list, err := s.Claims(ctx)
		for _, c := range list {
			if c.ID == claim.ID { // a failed attempt has taken effect
				return nil
			}
		}
		if err != nil {
			return err
		}
		return s.AddClaim(ctx, claim)
	})
	if !made {
		return
	}
	h.mu.Lock()
	h.made[w] = true
	h.mu.Unlock()
	for k := 1; k <= crashSteps; k++ {
		done := attempt(tries, func() error {
			was, _, err := h.at.find(s, w)
			if err != nil && !errors.Is(err, store.ErrNotFound) {
				return err
			}
			e := store.Effects{Drops: []string{fmt.Sprintf("d%d.%d", w, k)}}
			if removes(k) {
				return h.at.remove(s, w, was, e)
			}
			e.Uses = []store.Use{{Claim: claim.ID, Index: k}}
			return h.at.put(s, w, was, fmt.Sprintf("v%d", k), e)
		})
		if !done {
			return
		}
		h.mu.Lock()
		h.acked[w] = k
		h.mu.Unlock()
	}
}

func attempt(tries int, do func() error) bool {
	for range tries {
		if do() == nil {
			return true
		}
	}
	return false
}

func (h *history) run(s *Store, tries int) {
	var group sync.WaitGroup
	for w := range crashWriters {
		group.Go(func() { h.write(s, w, tries) })
	}
	group.Wait()
}

// check opens the store after a crash. For each writer, all acknowledged steps must be complete, and at most one more step may be there.
func (h *history) check(t *testing.T, dir string, disk vfs.FS, what string) {
	t.Helper()
	ctx := context.Background()
	s, err := openStore(dir, storetest.Options(), config{disk: disk, logBytes: crashLog, noSync: true})
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	defer s.Close()
	list, err := s.Claims(ctx)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	claimed := map[string]bool{}
	for _, c := range list {
		claimed[c.ID] = true
	}
	want := map[string]int{}
	for w := range crashWriters {
		step := h.stepOf(s, w)
		if step < 0 || h.made[w] && !claimed[crashClaim(w)] {
			t.Fatalf("%s: writer %d: step %d was answered, and is not there as it was", what, w, h.acked[w])
		}
		for k := range crashSteps + 1 {
			if k > 0 && k <= step {
				want[fmt.Sprintf("d%d.%d", w, k)] = 1
			}
			if used := k > 0 && k <= step && !removes(k); !used && claimed[crashClaim(w)] {
				want[strings.TrimSuffix(fmt.Sprint(fmt.Sprintf("%d,01", w+1), "_", k), "_0")] = 1
			}
		}
		if err := s.ReleaseClaim(ctx, crashClaim(w), crashSteps+1); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	if got := storetest.Dropped(t, s); !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: drops are %v, want %v", what, got, want)
	}
}

// stepOf returns the step that a writer's file is at, or -1 if the file is in no allowed state.
func (h *history) stepOf(s *Store, w int) int {
	_, value, err := h.at.find(s, w)
	for k := h.acked[w]; k <= h.acked[w]+1; k++ {
		gone := k == 0 || removes(k)
		if gone && errors.Is(err, store.ErrNotFound) || !gone && err == nil && value == fmt.Sprintf("v%d", k) {
			return k
		}
	}
	return -1
}

// copyFile puts a copy of the store's file, as it is at this moment, into a new directory.
func copyFile(t *testing.T, s *Store, disk *vfs.Mem, dir string) string {
	t.Helper()
	to := t.TempDir()
	f, err := os.Create(filepath.Join(to, FileName))
	if err == nil {
		err = s.db.View(func(tx *bbolt.Tx) error { _, err := tx.WriteTo(f); return err })
		err = errors.Join(err, f.Close())
	}
	if err == nil {
		err = disk.MkdirAll(to, 0o755)
	}
	for i := range logs { // copy the logs, too
		name := fmt.Sprintf("filer.log.%d", i)
		if err == nil {
			if err = disk.Rename(filepath.Join(dir, name), filepath.Join(to, name)); errors.Is(err, os.ErrNotExist) {
				err = nil
			}
		}
	}
	if err != nil {
		t.Error(err)
	}
	return to
}

// TestCrashAtEveryOperation simulates a power loss before each operation on the logs. Acknowledged changes must survive. A change in flight is either
// complete, with its drops and claims, or absent.
func TestCrashAtEveryOperation(t *testing.T) {
	for name, at := range places {
		t.Run(name, func(t *testing.T) { crashAtEveryOperation(t, at) })
	}
}

func crashAtEveryOperation(t *testing.T, at place) {
	type moment struct {
		what, dir string
		known     *history
		disk      *vfs.Mem
	}
	dir, disk, h := t.TempDir(), vfs.NewMem(), &history{at: at}
	var s *Store
	var moments []moment
	hook := func(op vfs.Op) error {
		if s == nil || !op.Kind.Mutates() {
			return nil
		}
		known := h.copy() // before the images, so that they contain every change that known has
		for draw, loss := range []vfs.Loss{vfs.LoseNothing, vfs.LoseUnsynced, vfs.LoseSome, vfs.LoseSome} {
			image := disk.Image(loss, rand.New(rand.NewPCG(uint64(op.Index), uint64(draw))))
			moments = append(moments, moment{fmt.Sprintf("before %v, draw %d", op, draw), copyFile(t, s, image, dir), known, image})
		}
		return nil
	}
	var err error
	if s, err = openStore(dir, storetest.Options(), config{disk: disk, logBytes: crashLog, noSync: true}); err != nil {
		t.Fatal(err)
	}
	disk.SetFault(hook)
	h.run(s, 1)
	disk.SetFault(nil)
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	for _, m := range moments {
		m.known.check(t, m.dir, m.disk, m.what)
	}
	h.check(t, dir, disk, "after the end")
	if h.acked != [crashWriters]int{crashSteps, crashSteps, crashSteps} {
		t.Errorf("steps %v", h.acked)
	}
}

// TestFailEveryOperation fails each operation on the logs in several ways. Acknowledged changes must survive. If the store keeps running, a failed
// change must have no effect.
func TestFailEveryOperation(t *testing.T) {
	for name, fault := range map[string]func(n int, op vfs.Op) error{
		"once EIO": func(n int, op vfs.Op) error {
			if op.Index == n {
				return syscall.EIO
			}
			return nil
		},
		"once half a write": func(n int, op vfs.Op) error {
			if op.Index == n {
				return &vfs.PartialError{Written: op.Len / 2, Err: syscall.ENOSPC}
			}
			return nil
		},
		"full from then on": func(n int, op vfs.Op) error {
			if op.Index >= n && (op.Kind == vfs.OpWrite || op.Kind == vfs.OpCreate) {
				return &vfs.PartialError{Written: op.Len / 3, Err: syscall.ENOSPC}
			}
			return nil
		},
		"EIO from then on": func(n int, op vfs.Op) error {
			if op.Index >= n {
				return syscall.EIO
			}
			return nil
		},
	} {
		for where, at := range places {
			t.Run(name+" "+where, func(t *testing.T) {
				t.Parallel()
				for n, more := 1, true; more; n += thin.Stride {
					more = failOperation(t, at, n, func(op vfs.Op) error { return fault(n, op) })
				}
			})
		}
	}
}

// failOperation runs the store with a fault in operation n, and reports whether the fault was reached.
func failOperation(t *testing.T, at place, n int, fault func(vfs.Op) error) bool {
	dir, disk, h := t.TempDir(), vfs.NewMem(), &history{at: at}
	disk.SetFault(fault)
	s, err := openStore(dir, storetest.Options(), config{disk: disk, logBytes: crashLog, noSync: true})
	if err == nil {
		h.run(s, 3)
		for w := range crashWriters {
			if h.stepOf(s, w) != h.acked[w] {
				t.Errorf("operation %d failed: writer %d is not at step %d", n, w, h.acked[w])
			}
		}
		image := disk.Image(vfs.LoseSome, rand.New(rand.NewPCG(uint64(n), 0)))
		h.check(t, copyFile(t, s, image, dir), image, fmt.Sprintf("operation %d failed, then a crash", n))
		if err := s.Close(); err != nil {
			t.Errorf("operation %d failed, then the end: %v", n, err)
		}
	} else if errors.Is(err, errDamaged) {
		t.Errorf("operation %d failed: %v", n, err)
	}
	disk.SetFault(nil)
	count := disk.OpCount()
	h.check(t, dir, disk, fmt.Sprintf("operation %d failed, then closed", n))
	return n <= count
}
