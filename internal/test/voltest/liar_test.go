package voltest

import (
	"io/fs"
	"path"
	"sync/atomic"
	"testing"

	"weed/internal/disk/vfs"
)

// liar is a disk that says it has synced the logs of volumes, and has not.
type liar struct {
	vfs.FS
	lies *atomic.Int64
}

func (l liar) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := l.FS.OpenFile(name, flag, perm)
	if err == nil && path.Ext(name) == ".dat" {
		f = lyingFile{f, l.lies}
	}
	return f, err
}

type lyingFile struct {
	vfs.File
	lies *atomic.Int64
}

func (f lyingFile) Sync() error {
	f.lies.Add(1)
	return nil
}

// TestMissingSyncIsFound shows that the tests of crashes can fail: without the syncs of a log, as if the code had forgotten them or
// answered before, something that was acknowledged is lost.
func TestMissingSyncIsFound(t *testing.T) {
	t.Parallel()
	w := workload{copies: 1, writers: 1}
	var lies, found atomic.Int64
	var moments []moment
	c := newCrew(t, hands, w.copies)
	c.do(func(addrs []string) error {
		world := newWorld(w, addrs)
		world.seen[0] = liar{world.disks[0], &lies}
		moments = world.crashes(13)
		return nil
	})
	c.group.Wait()
	for _, m := range moments {
		c.do(func(addrs []string) error {
			if m.check(addrs) != nil {
				found.Add(1)
			}
			return nil
		})
	}
	c.group.Wait()
	if found.Load() == 0 || lies.Load() == 0 {
		t.Errorf("%d syncs were left out, and %d of %d crashes have lost something", lies.Load(), found.Load(), len(moments))
	}
}
