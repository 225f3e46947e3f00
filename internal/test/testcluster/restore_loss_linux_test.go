//go:build integration && long

package testcluster_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/test/loopdisk"
	"weed/internal/test/testcluster"
)

// One of six disks dies while it has the only copies of some restored volumes.
func TestRestoreOutlivesADisk(t *testing.T) {
	t.Parallel()
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	const objects = 48
	old := newSmallMachine(t, "64m", "", "-survive=2")
	old.put("/noise", "")
	for n := range objects {
		old.put(noiseKey(n), noiseOf(n))
	}
	backup := filepath.Join(t.TempDir(), "backup")
	if run := old.tool("backup", "-all", "-to="+backup); run.Wait() != 0 {
		t.Fatal(run.Log())
	}
	old.Kill()

	c := newDiskMachines(t, 1)
	c.secret = old.secret
	fresh, dying := smallMachine{c, c.all[0], 6}, newLoopDisk(t) // the largest disk gets all volumes first
	c.must(errors.Join(os.MkdirAll(fresh.dir, 0o755), os.Symlink(dying.Dir, fresh.disk(6))))
	for n := 1; n < fresh.disks; n++ {
		c.must(os.Symlink(smallDisk(t, "size=96m"), fresh.disk(n)))
	}
	c.start(fresh.machine, fresh.disks, "-secretFile="+c.secret, "-volume.max=0", "-master.repairDelay=10m", "-survive=2")
	testcluster.WaitFor(t, "all disks serve", func() error {
		if space := problems.SpaceOf(new(fresh.overview())); space.Disks < fresh.disks {
			return errors.New(space.String())
		}
		return nil
	})
	run := fresh.tool("restore", "-from="+backup, "-rate=3MB")
	fresh.follow(run, func(client.ErasureVolume) bool { return true })
	dying.Fail()
	if fresh.follow(run, func(client.ErasureVolume) bool { return false }); run.Wait() != 0 {
		t.Fatal(run.Log())
	}
	t.Log(run.Log())
	for n := range objects {
		if a := s3DoWithin(testcluster.Patience, fresh.s3, http.MethodGet, noiseKey(n), ""); string(a.Body) != noiseOf(n) {
			t.Fatalf("object %d: status %d with %d bytes", n, a.Status, len(a.Body))
		}
	}
}
