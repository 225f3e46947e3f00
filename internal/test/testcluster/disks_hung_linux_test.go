//go:build integration

package testcluster_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/loopdisk"
)

func newLoopDisk(t *testing.T) *loopdisk.Disk {
	t.Helper()
	return loopdisk.New(t, filepath.Join(t.TempDir(), "disk"), "2G")
}

// TestDisksReplaceOneThatHangs: the processes of the old disk can't end, and the new disk needs their ports.
func TestDisksReplaceOneThatHangs(t *testing.T) {
	t.Parallel()
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	c, hung := newDiskMachines(t, 1), newLoopDisk(t)
	m := c.all[0]
	c.must(os.MkdirAll(m.disk(2), 0o755))
	c.start(m, 3, "-disks="+hung.Dir+","+m.disk(2)+","+m.disk(3))
	c.useOwnSecret(m.disk(2))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)

	hung.Freeze()
	c.awaitShell(m, "disk.list", "failed")
	hung.Swap()
	c.awaitShell(m, "disk.replace "+hung.Dir, "is in service")
	c.awaitWhole(m.seats()...)
	c.wantObjects(m.s3, "/first")
	if log := m.Log(); strings.Contains(log, "address already in use") {
		t.Error(log)
	}
}
