package boltkv

import (
	"context"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store"
	"weed/internal/disk/vfs"
)

// incarnations is a store that is killed now and then, and reopened from what the crash has left.
type incarnations struct {
	t     *testing.T
	blobs *objectstest.Disk

	mu      sync.RWMutex
	dir     string
	disk    *vfs.Mem
	store   *Store
	buckets *objects.Buckets
}

func (l *incarnations) open() {
	s, err := openStore(l.dir, store.Options{FIDs: objects.FIDs}, config{disk: l.disk, logBytes: 2000, noSync: true})
	if err != nil {
		l.t.Error(err)
		return
	}
	l.store = s
	if l.buckets, err = objectstest.Open(l.blobs, s); err != nil {
		l.t.Error(err)
	}
}

// kill discards all data that was not synced. A call in flight either fails, or has already returned.
func (l *incarnations) kill() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disk.SetFault(func(op vfs.Op) error {
		if op.Kind.Mutates() {
			return syscall.EIO
		}
		return nil
	})
	left := l.disk.Image(vfs.LoseUnsynced, nil)
	dir := copyFile(l.t, l.store, left, l.dir)
	_ = l.store.Close()
	l.dir, l.disk = dir, left
	l.open()
}

// TestHistoryWithKills judges what clients see of conditional writes, deletes and completions while the store dies.
func TestHistoryWithKills(t *testing.T) {
	l := &incarnations{t: t, blobs: objectstest.NewDisk(), dir: t.TempDir(), disk: vfs.NewMem()}
	l.open()
	if _, err := l.buckets.Create(context.Background(), "b", objects.Bucket{}); err != nil {
		t.Fatal(err)
	}
	var calls atomic.Int64
	last := objectstest.Clients(t, 4, 60, func(int) *objects.Buckets {
		if calls.Add(1)%40 == 0 {
			l.kill()
		}
		l.mu.RLock()
		defer l.mu.RUnlock()
		return l.buckets
	})
	objectstest.End(t, l.blobs, l.store, l.buckets, last)
	if err := l.store.Close(); err != nil {
		t.Error(err)
	}
}
