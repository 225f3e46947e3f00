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
