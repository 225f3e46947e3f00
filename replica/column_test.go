package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/storage"
)

var testColumn = wire.Column{Set: 7, Epoch: 1, First: 1, Data: 2, Parity: 1}

func fragmentOf(key blob.Key, length int) *storage.Needle {
	n := &storage.Needle{Key: key, Cookie: 5, Data: make([]byte, length)}
	h := stripe.Header{Layout: stripe.Layout{Scheme: stripe.Identity(testColumn).Scheme, First: 1, Bytes: 2 * length}}
	h.Sums[0] = storage.Checksum(n.Data)
	n.Pairs = fmt.Appendf(nil, `{"Stripe":%q}`, h.Text(key))
	return n
}

func columnSetOn(t *testing.T, disk vfs.FS) *Set {
	t.Helper()
	store, err := OpenStore(disk, []storage.Directory{{Path: "/d", MaxVolumes: 7}}, storage.Config{})
	if err != nil {
		t.Fatal(err)
	}
	s := NewSet(store, Config{})
	t.Cleanup(func() { s.Close() })
	return s
}

func TestColumnSharesSyncsAndTakesNoPutAfterItsClosing(t *testing.T) {
	disk, syncing, gate := vfs.NewMem(), make(chan struct{}, 32), make(chan struct{})
	v, _ := columnSetOn(t, disk).CreateColumn(1, "", testColumn)
	disk.SetFault(func(op vfs.Op) error {
		if op.Is("1.dat", vfs.OpSync) {
			syncing <- struct{}{}
			<-gate
		}
		return nil
	})
	var calls sync.WaitGroup
	put := func(key blob.Key, want error) {
		calls.Go(func() {
			if err := v.PutFragment(fragmentOf(key, 2800<<10), v.Column().Epoch); !errors.Is(err, want) {
				t.Errorf("key %d: %v, want %v", key, err, want)
			}
		})
	}
	awaitQueued := func(n int) {
		for queued := 0; queued < n; runtime.Gosched() {
			v.mu.Lock()
			queued = len(v.waiting) + len(v.tasks)
			v.mu.Unlock()
		}
	}
	put(1, nil)
	<-syncing
	for key := range blob.Key(16) {
		put(key+2, nil)
	}
	awaitQueued(16)
	gate <- struct{}{}
	<-syncing // the second sync has all that waited for the first
	put(99, stripe.ErrClosed)
	calls.Go(func() { v.Advance(wire.ColumnClosed) })
	awaitQueued(2)
	close(gate)
	calls.Wait()
}

func TestColumnRepairYieldsToADelete(t *testing.T) {
	v, _ := columnSetOn(t, vfs.NewMem()).CreateColumn(1, "", testColumn)
	r := v.BeginRepairs()
	defer r.End()
	v.DeleteFragment(1, 5)
	if deleted, other := r.Put(fragmentOf(1, 9)), r.Put(fragmentOf(2, 9)); !errors.Is(deleted, storage.ErrNotFound) || other != nil {
		t.Errorf("the repairs end with %v and %v", deleted, other)
	}
}

// rebuildColumn installs a column of epoch 2 with two fragments.
func rebuildColumn(s *Set, old *Volume) error {
	state := erasure.ColumnState{Column: stripe.Identity(testColumn)}
	state.Epoch = 2
	d, err := s.BeginDraft(1, "", state, 0, false)
	if err != nil {
		return err
	}
	defer d.Close()
	for key := range blob.Key(2) {
		if _, err := d.Append(fragmentOf(key+1, 999)); err != nil {
			return err
		}
	}
	if err = d.Finish(nil); err == nil {
		_, err = s.InstallColumn(1, d, old)
	}
	return err
}

func TestColumnIsOldOrNewAfterEachFailureOfARebuild(t *testing.T) {
	for _, fail := range []func(*vfs.Mem, int, error){(*vfs.Mem).FailAt, (*vfs.Mem).FailFrom} {
		for n, reached := 1, true; reached; n++ {
			disk := vfs.NewMem()
			s := columnSetOn(t, disk)
			old, _ := s.CreateColumn(1, "", testColumn)
			old.PutFragment(fragmentOf(1, 999), old.Column().Epoch)
			at := disk.OpCount() + n
			fail(disk, at, syscall.EIO)
			err := rebuildColumn(s, old)
			reached = disk.OpCount() >= at
			for _, loss := range []vfs.Loss{vfs.LoseNothing, vfs.LoseUnsynced} {
				after := disk.Image(loss, nil)
				v, ok := columnSetOn(t, after).Volume(1)
				if !ok || v.ReadOnly() != 0 || v.Status().Live != int(v.Column().Epoch) || err == nil && v.Column().Epoch != 2 || !reached && err != nil {
					t.Fatalf("operation %d fails, and the rebuild ends with %v: the column is missing, partial or old", n, err)
				}
				files, _ := after.ReadDir("/d")
				if slices.ContainsFunc(files, func(f fs.DirEntry) bool { return strings.HasSuffix(f.Name(), ".rebuilt") }) {
					t.Fatalf("operation %d fails: a draft is left", n)
				}
			}
		}
	}
}

// allocating records up to where a file has blocks.
type allocating struct {
	vfs.FS
	upTo, calls int64
}

type allocatingFile struct {
	vfs.File
	disk *allocating
}

func (a *allocating) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := a.FS.OpenFile(name, flag, perm)
	if err == nil && strings.HasSuffix(name, ".dat") {
		f = allocatingFile{f, a}
	}
	return f, err
}

func (f allocatingFile) Allocate(offset, length int64) {
	f.disk.upTo, f.disk.calls = offset+length, f.disk.calls+1
}

func (f allocatingFile) Truncate(size int64) error {
	f.disk.upTo = size
	return f.File.Truncate(size)
}

func TestColumnAllocatesAheadOnLargeDisks(t *testing.T) {
	for capacity, calls := range map[uint64]int64{1 << 30: 0, 1 << 40: 1} {
		mem := vfs.NewMem()
		mem.SetCapacity(capacity)
		disk := &allocating{FS: mem}
		v, _ := columnSetOn(t, disk).CreateColumn(1, "", testColumn)
		for key := range blob.Key(6) {
			v.PutFragment(fragmentOf(key+1, 4<<20), v.Column().Epoch)
		}
		if disk.calls != calls || disk.upTo>>20 != 32*calls {
			t.Errorf("a disk of %d bytes: %d calls up to %d", capacity, disk.calls, disk.upTo)
		}
		if v.Advance(wire.ColumnClosed); disk.upTo != v.SizeBytes() {
			t.Errorf("the closed column has blocks up to %d", disk.upTo)
		}
	}
}

func TestFormerColumnGivesUpAFragmentButDoesNotConfirmThat(t *testing.T) {
	v, _ := columnSetOn(t, vfs.NewMem()).CreateColumn(1, "", testColumn)
	v.PutFragment(fragmentOf(1, 999), v.Column().Epoch)
	v.Advance(wire.ColumnFormer)
	var lost storage.LiveNeedle
	lost.Key = 1
	lost.Offset, _ = v.OffsetOf(1)
	if err := v.GiveUp(&lost); !errors.Is(err, stripe.ErrFormer) || v.Status().Live != 0 {
		t.Errorf("%d fragments are left: %v", v.Status().Live, err)
	}
}
