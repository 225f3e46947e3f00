//go:build integration

package testcluster_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// inShell runs a script of the shell, and wants a text in its output.
func inShell(t *testing.T, c *testcluster.Cluster, script, want string) {
	t.Helper()
	var masters []string
	for _, m := range c.Masters {
		masters = append(masters, m.Addr)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*testcluster.Patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, testcluster.Binary(t), "shell", "-master="+strings.Join(masters, ","), "-c", script).CombinedOutput()
	if !strings.Contains(string(out), want) {
		t.Fatalf("%s: %v\n%s\nwant %q", script, err, out, want)
	}
}

// wantCopies waits until a volume's log is on so many servers, all the same, with a placement in the superblock.
func wantCopies(t *testing.T, c *testcluster.Cluster, name string, copies int) {
	t.Helper()
	testcluster.WaitFor(t, fmt.Sprintf("%s is on %d servers", name, copies), func() error {
		var holders []*testcluster.Server
		for _, v := range c.Volumes {
			if log, err := os.ReadFile(filepath.Join(v.Dir, name)); err == nil {
				if holders = append(holders, v); len(log) < 2 || int(log[1]) != copies-1 {
					return fmt.Errorf("the superblock on %s is %.8x", v.Addr, log)
				}
			}
		}
		if len(holders) != copies {
			return fmt.Errorf("it is on %d", len(holders))
		}
		return sameLogs(name, holders...)
	})
}

// TestCopiesUpAndDown changes the copies of a volume that clients write and read. The leader and a volume server are killed in
// the middle of each change.
func TestCopiesUpAndDown(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	c.StartMasters(3)
	first := c.StartVolume("-max=1")
	c.WaitWritable()
	inShell(t, c, "volume.copies -replication=001", "needs copies on 2 servers of one rack")
	l := newLedger(t, c)

	change := func(replication string, victim *testcluster.Server) {
		t.Helper()
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { defer close(ended); l.run(ctx, 2) }()
		defer func() { stop(); <-ended }()
		before := l.acked.Load()
		testcluster.WaitFor(t, "clients write", func() error { return atLeast(l.acked.Load(), before+50) })
		if len(c.Volumes) == 1 { // only now, so that the clients have blobs in volume 1
			c.StartVolume("-max=40")
			c.StartVolume("-max=40")
		}
		leader := c.WaitLeader(c.Masters...)
		joined(t, c, leader, time.Now())
		testcluster.WaitFor(t, "the change is recorded", func() error {
			_, err := l.client.ChangeCopies(t.Context(), client.CopiesChange{Replication: replication, VolumeID: 1}, false)
			return err
		})
		leader.Kill()
		victim.Kill()
		victim.Restart()
		leader.Restart()
		c.WaitLeader(c.Masters...)
		inShell(t, c, "volume.copies -volume=1 -replication="+replication, "has the replication "+replication)
	}

	change("002", first)
	wantCopies(t, c, "1.dat", 3)
	change("000", c.Volumes[1])
	wantCopies(t, c, "1.dat", 1)
	testcluster.WaitFor(t, "all blobs are readable", func() error {
		for _, e := range l.entries {
			if err := l.check(t.Context(), e); err != nil {
				return err
			}
		}
		return nil
	})
	l.report(t)
}

// TestCopiesAfterGrowing takes the way of the manual: one server becomes three, the masters lose their records, and a disk is
// replaced.
func TestCopiesAfterGrowing(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m := c.StartMaster()
	first := c.StartVolume("-max=1")
	c.WaitWritable()
	fid := submit(t, m.URL("/submit"), "a.txt", "first").Field(t, "fid")
	second := c.StartVolume("-max=1")
	m.Kill()
	m.Restart("-defaultReplication=001")
	joined(t, c, m, time.Now())
	overview := func(text string) {
		t.Helper()
		testcluster.WaitFor(t, "the console says "+text, func() error {
			if a := testcluster.Do(http.MethodGet, m.URL("/ui/"), ""); !strings.Contains(string(a.Body), text) {
				return fmt.Errorf("%d %s", a.Status, a.Body)
			}
			return nil
		})
	}
	overview("in 1 volume still has one copy")
	followed := func(v *testcluster.Server) bool {
		a := testcluster.Do(http.MethodGet, v.URL(wire.PathReplicationStatus+"?volumeId=1"), "")
		return strings.Contains(string(a.Body), `"followed":true`)
	}
	if followed(first) {
		t.Error("a log with blobs of its own says that it has followed a primary")
	}
	inShell(t, c, "volume.copies -replication=001", "1 volume has the replication 001 now")
	wantCopies(t, c, "1.dat", 2)
	if !followed(second) {
		t.Error("the new copy does not say that it has followed a primary")
	}

	m.Kill()
	if err := os.RemoveAll(m.Dir); err != nil {
		t.Fatal(err)
	}
	m.Restart()
	testcluster.WaitFor(t, "the new master has found the replication", func() error {
		a := testcluster.Do(http.MethodGet, m.URL("/dir/assign?replication=001"), "")
		if !strings.Contains(string(a.Body), `"fid":"1,`) {
			return fmt.Errorf("%d %s", a.Status, a.Body)
		}
		return nil
	})

	first.Kill()
	if err := os.RemoveAll(first.Dir); err != nil {
		t.Fatal(err)
	}
	first.Restart()
	testcluster.WaitFor(t, "the master has heard of the empty disk", func() error {
		if a := testcluster.Do(http.MethodPost, m.URL("/vol/replicate/all"), ""); !strings.Contains(string(a.Body), `"left":1`) {
			return fmt.Errorf("%d %s", a.Status, a.Body)
		}
		return nil
	})
	inShell(t, c, "volume.replicate", "All volumes have all their copies")
	wantCopies(t, c, "1.dat", 2)
	for _, v := range []*testcluster.Server{first, second} {
		testcluster.WaitFor(t, v.Addr+" takes an overwrite", func() error {
			return testcluster.Do(http.MethodPut, v.URL("/"+fid), "second").Want(http.StatusCreated)
		})
	}
}

// TestCopiesOfRecoveredMaster recovers a master from a directory that is older than a change. The copies know better.
func TestCopiesOfRecoveredMaster(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m := c.StartMaster()
	c.StartVolume("-max=1")
	c.WaitWritable()
	fid := submit(t, m.URL("/submit"), "a.txt", "first").Field(t, "fid")
	second := c.StartVolume("-max=1")
	joined(t, c, m, time.Now())
	m.Term()
	backup := filepath.Join(t.TempDir(), "master")
	if err := os.CopyFS(backup, os.DirFS(m.Dir)); err != nil {
		t.Fatal(err)
	}
	m.Restart()
	joined(t, c, m, time.Now())
	inShell(t, c, "volume.copies -replication=001", "1 volume has the replication 001 now")

	m.Kill()
	if err := errors.Join(os.RemoveAll(m.Dir), os.Rename(backup, m.Dir)); err != nil {
		t.Fatal(err)
	}
	if p := testcluster.Start(t, "master.recover", "-mdir="+m.Dir, "-yes"); p.Wait() != 0 {
		t.Fatal(p.Log())
	}
	m.Restart()
	testcluster.WaitFor(t, "the master has found the replication", func() error {
		if a := testcluster.Do(http.MethodGet, m.URL("/dir/assign?replication=001"), ""); !strings.Contains(string(a.Body), `"fid":"1,`) {
			return fmt.Errorf("%d %s", a.Status, a.Body)
		}
		return testcluster.Do(http.MethodGet, second.URL("/"+fid), "").Want(http.StatusOK)
	})
	wantCopies(t, c, "1.dat", 2)
}
