//go:build integration

package testcluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"weed/internal/test/loopdisk"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

func newLoopDisk(t *testing.T) *loopdisk.Disk {
	t.Helper()
	return loopdisk.New(t, filepath.Join(t.TempDir(), "disk"), "2G")
}

// TestDisksReplaceOneThatHangs: the processes of the old disk can't end, and the new disk needs their ports.
// The volume server gets no chance to close its port, as if it were still starting, or starved of CPU.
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
	testcluster.WaitFor(t, "the volume server of the disk is stopped", func() error {
		pid, err := stuckChild(m.PID(), wire.RoleVolume+" "+hung.Dir)
		if err != nil {
			return err
		}
		return syscall.Kill(pid, syscall.SIGSTOP)
	})
	hung.Swap()
	c.awaitShell(m, "disk.replace "+hung.Dir, "is in service")
	c.awaitWhole(m.seats()...)
	c.wantObjects(m.s3, "/first")
	if log := m.Log(); strings.Contains(log, "is in use") {
		t.Error(log)
	}
}

// childrenWith returns the ids of the child processes whose command lines have a text.
func childrenWith(parent int, text string) (pids []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, list := range lists {
		children, _ := os.ReadFile(list) // the thread may have ended
		for id := range strings.FieldsSeq(string(children)) {
			line, _ := os.ReadFile("/proc/" + id + "/cmdline")
			if pid, err := strconv.Atoi(id); err == nil && strings.Contains(string(line), text) {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// stuckChild returns the id of the child process with a title, once one of its threads waits for a disk.
func stuckChild(parent int, title string) (int, error) {
	for _, pid := range childrenWith(parent, "["+title+"]") {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
		for _, thread := range threads {
			if status, _ := os.ReadFile(thread); strings.Contains(string(status), "State:\tD") {
				return pid, nil
			}
		}
	}
	return 0, fmt.Errorf("no process [%s] waits for a disk", title)
}
