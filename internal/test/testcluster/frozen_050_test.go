//go:build integration

package testcluster_test

import "testing"

// TestDataOf050 reads what the release 0.5.0 has stored with -survive=2 and -disks.metadata, and goes on writing.
func TestDataOf050(t *testing.T) {
	t.Parallel()
	t.Run("survive", func(t *testing.T) {
		t.Parallel()
		c := newDiskMachines(t, 1)
		s, _ := thaw(t, "0.5.0/survive", c.machines)
		m := c.all[0]
		// The flag -survive is left out, so the number has to come from the masters' records.
		c.alone(m, "-secretFile="+c.secret, "-dir="+t.TempDir(), "-disks="+m.dir+"/d{1...5}", "-disks.metadata="+m.dir+"/ssd{1...2}", "-disks.sameDevice")
		s.checkRaisedVault()
		c.awaitShell(m, "store.survive 2", "already")
		c.awaitShell(m, "erasure.status -collection=cold", "3+2")
		c.awaitShell(m, "erasure.status -json -collection=cold", `"state":"coded"`)
		c.awaitShell(m, "store.list -json", `"copies":5`)
		c.awaitShell(m, "disk.list", m.dir+"/ssd2", "holds a copy of the metadata")
	})
	t.Run("backup", func(t *testing.T) {
		t.Parallel()
		s, c := thaw(t, "0.5.0/survive", freeMachines(t, 1))
		s.restoreIntoRunning(c)
		s.checkRaisedVault()
	})
}
