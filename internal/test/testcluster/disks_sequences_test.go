package testcluster_test

import (
	"strings"
	"testing"
)

// TestDisksLoseOneFromTheMiddle: the later volume servers get other ports, while the master of the removed disk is missing.
func TestDisksLoseOneFromTheMiddle(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 4)
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	c.awaitShell(m, "server.drain "+m.volumeServer(2))
	m.Term()

	c.start(m, 4, "-disks="+strings.Join([]string{m.disk(1), m.disk(3), m.disk(4)}, ","))
	c.wantObjects(m.s3, "/first")
	c.awaitShell(m, "disk.forget -yes "+m.disk(2), "is given up")
	c.awaitWhole(m.seats()...)
	for line := range strings.Lines(m.Log()) {
		if strings.Contains(line, "cluster.remove") || strings.HasPrefix(line, "E") && !strings.Contains(line, m.disk(2)) {
			t.Error(line)
		}
	}
}
