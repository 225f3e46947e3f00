package testcluster_test

import (
	"os"
	"strings"
	"syscall"
	"testing"
)

// TestDisksReplaceOneThatHangs: the processes of the old disk can't end, and the new disk needs their ports.
func TestDisksReplaceOneThatHangs(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts servers")
	}
	t.Parallel()
	if !inPrivateMounts(t) {
		return
	}
	c, hung := newDiskMachines(t, 1), newLoopDisk(t)
	m := c.all[0]
	c.must(os.MkdirAll(m.disk(2), 0o755))
	c.start(m, 3, "-disks="+hung.dir+","+m.disk(2)+","+m.disk(3))
	c.useOwnSecret(m.disk(2))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)

	hung.freeze()
	c.awaitShell(m, "disk.list", "failed")
	c.must(syscall.Unmount(hung.dir, syscall.MNT_DETACH))
	hung.image += "-new"
	c.must(hung.mountEmpty())
	c.awaitShell(m, "disk.replace "+hung.dir, "is in service")
	c.awaitWhole(m.seats()...)
	c.wantObjects(m.s3, "/first")
	if log := m.Log(); strings.Contains(log, "address already in use") {
		t.Error(log)
	}
}
