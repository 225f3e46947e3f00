package replica

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"
	"testing/synctest"

	"weed/internal/disk/vfs"
	"weed/replication"
	"weed/storage"
)

// An old copy may be the last place with the blobs that the served copy has marked as lost.
func TestOldCopiesStayWhileTheNewCopyHasMarks(t *testing.T) {
	for _, marked := range []bool{false, true} {
		onFakeTime(t, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			c.settled("a", "b")
			must(t, c.servers["a"].put(1, "x"))
			disk := c.servers["a"].kill()
			old, err := storage.Files{FS: disk.Image(vfs.LoseNothing, nil), Dir: "/d", ID: volume}.Open(storage.Config{})
			must(t, err)
			defer old.Close()
			if must(t, vfs.Replace(disk, "/d/7.dat.damaged", 0o600, []byte("old"))); marked {
				f, err := disk.OpenFile("/d/7.meta", os.O_RDONLY, 0)
				must(t, err)
				meta, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<20))
				must(t, errors.Join(err, f.Close(), vfs.Replace(disk, "/d/7.meta", 0o600, bytes.Replace(meta, []byte("{"), []byte(`{"marked":48,`), 1))))
			}
			a := c.start("a", disk, nil)
			c.agreed([]replication.Server{"a", "b"}, func(in replication.Config) bool { return in.Epoch > 1 })
			a.v.DropAsideIfWhole()
			if synctest.Wait(); a.v.HasAside() != marked {
				t.Errorf("with marks: %v; the files that were set aside stay: %v", marked, !marked)
			}
			if a.set.Supersedes(old) == marked {
				t.Errorf("with marks: %v; the copy on another disk stays: %v", marked, !marked)
			}
		})
	}
}

// withOldCopies returns a member that is in sync, with an old copy on another disk and files that are set aside.
func withOldCopies(t *testing.T) (a *server, old *storage.Volume) {
	c := newCluster(t, "a", "b")
	c.settled("a", "b")
	must(t, c.servers["a"].put(1, "x"))
	disk := c.servers["a"].kill()
	old = openImage(t, disk, "")
	must(t, vfs.Replace(disk, "/d/7.dat.damaged", 0o600, []byte("old")))
	disk.SetFault(func(op vfs.Op) error {
		if op.Is("*.damaged", vfs.OpRemove) {
			return os.ErrPermission
		}
		return nil
	})
	a = c.start("a", disk, nil)
	c.agreed([]replication.Server{"a", "b"}, func(in replication.Config) bool { return in.Epoch > 1 })
	synctest.Wait()
	disk.SetFault(nil)
	return a, old
}

// openImage opens a copy of the volume's files, under the name of a collection.
func openImage(t *testing.T, disk *vfs.Mem, collection string) *storage.Volume {
	files := storage.Files{FS: vfs.NewMem(), Dir: "/", Collection: collection, ID: volume}
	for _, ext := range []string{".dat", ".meta"} {
		must(t, vfs.Replace(files.FS, files.Base()+ext, 0o600, readTestFile(t, disk, testBase+ext)))
	}
	v, err := files.Open(storage.Config{})
	must(t, err)
	t.Cleanup(func() { _ = v.Close() })
	return v
}

func TestOldCopiesStayWhileTheNewCopyIsInDoubt(t *testing.T) {
	for name, doubt := range map[string]func(*Volume, *replication.Status){
		"damaged": func(v *Volume, _ *replication.Status) { _ = v.SetReadOnly(storage.CauseDamaged, true) },
		"behind":  func(_ *Volume, s *replication.Status) { s.InSync = false },
		"alone":   func(_ *Volume, s *replication.Status) { s.Config.Members = []replication.Server{"a"} },
	} {
		onFakeTime(t, func(t *testing.T) {
			a, old := withOldCopies(t)
			status := a.replica().Status()
			doubt(a.v, &status)
			a.replica().status.Store(&status)
			if a.set.Supersedes(old) {
				t.Errorf("%s: the copy on another disk may be removed", name)
			}
			a.v.DropAsideIfWhole()
			synctest.Wait()
			if _, err := a.disk.Stat("/d/7.dat.damaged"); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestOnlyAnEarlierEpochOfTheSameVolumeIsSuperseded(t *testing.T) {
	onFakeTime(t, func(t *testing.T) {
		a, old := withOldCopies(t)
		if !a.set.Supersedes(old) {
			t.Fatal("the old copy is not superseded")
		}
		namesake, unrelated := openImage(t, a.disk, "photos"), openImage(t, a.disk, "")
		must(t, errors.Join(namesake.Log().Save(old.Kept(), false), unrelated.Log().Save([]byte("{}"), false)))
		for name, other := range map[string]*storage.Volume{
			"another collection": namesake, "no history": unrelated, "the same epoch": openImage(t, a.disk, ""),
		} {
			if a.set.Supersedes(other) {
				t.Errorf("a copy with %s may be removed", name)
			}
		}
	})
}
