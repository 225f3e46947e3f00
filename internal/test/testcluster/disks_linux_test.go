//go:build integration

package testcluster_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/internal/test/testcluster"
)

// shellOf runs a command of the shell, and returns all that it has printed.
func shellOf(t *testing.T, master *testcluster.Server, command string) string {
	t.Helper()
	p := testcluster.Start(t, "shell", "-master="+master.Addr, "-c", command)
	p.Wait()
	return p.Log()
}

func awaitPrinted(t *testing.T, master *testcluster.Server, command, want string) {
	t.Helper()
	testcluster.WaitFor(t, command+" prints "+want, func() error {
		if got := shellOf(t, master, command); !strings.Contains(got, want) {
			return fmt.Errorf("it prints %s", got)
		}
		return nil
	})
}

// TestFailedCopyBlocksNoVacuum: other programs fill both disks, and a copy that finds no space leaves its group.
func TestFailedCopyBlocksNoVacuum(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	disks := []string{smallDisk(t, "size=16m"), smallDisk(t, "size=16m")}
	m := c.StartMaster("-defaultReplication=001")
	for _, disk := range disks {
		c.StartVolume("-dir="+disk, "-max=1")
	}
	c.WaitWritable()
	noise := make([]byte, 200_000)
	rand.NewChaCha8([32]byte{1}).Read(noise)
	s := &filledStore{Cluster: c, content: string(noise)}
	for range 40 {
		s.fids = append(s.fids, s.put().Field(t, "fid"))
	}
	primary := c.Volumes[0]
	if lookup := testcluster.Do(http.MethodGet, m.URL("/dir/lookup?volumeId=1"), ""); !strings.Contains(string(lookup.Body), `[{"url":"`+primary.Addr) {
		primary, disks[0], disks[1] = c.Volumes[1], disks[1], disks[0]
	}
	// The primary does not learn of the other disk, so it ships a write that the follower can't take.
	fill(t, filepath.Join(disks[1], "filler"))
	testcluster.Do(http.MethodPut, primary.URL("/"+s.fids[0]), s.content, "Content-Type: application/octet-stream")
	awaitPrinted(t, m, "volume.list", "orphan")
	fill(t, filepath.Join(disks[0], "filler"))
	for _, fid := range s.fids {
		testcluster.WaitFor(t, "a delete works", func() error {
			return testcluster.Do(http.MethodDelete, primary.URL("/"+fid), "").Want(http.StatusAccepted)
		})
	}
	deleted := time.Now()
	for range 20 {
		testcluster.WaitFor(t, "a put works", func() error { return s.put().Want(http.StatusCreated) })
	}
	t.Logf("20 blobs were stored within %v of the last delete", time.Since(deleted).Round(100*time.Millisecond))
}

// TestServerFindsItsState starts a single server with its directories in other orders, and with disks that are not mounted.
func TestServerFindsItsState(t *testing.T) {
	t.Parallel()
	first, second := newBoundDisk(t), newBoundDisk(t)
	a, b, added := first.dir, second.dir, filepath.Join(t.TempDir(), "new")
	c := testcluster.New(t)
	m, v := c.StartServer("-dir=" + a + "," + b)
	c.WaitWritable()
	fid := testcluster.Do(http.MethodPost, m.URL("/submit"), "kept", "Content-Type: application/octet-stream").Field(t, "fid")
	m.Term()

	first.unmount()
	m.Process.Restart()
	if code := m.Wait(); code == 0 || !strings.Contains(m.Log(), "nothing is mounted at "+a) || !strings.Contains(m.Log(), "-acceptMissingState") {
		t.Fatalf("without its state the server ends with %d:\n%s", code, m.Log())
	}
	first.wantBare()

	first.mount()
	second.unmount()
	m.Restart("-dir=" + added + "," + b + "," + a)
	awaitPrinted(t, m, "disk.list", "missing: nothing is mounted at "+b)
	expect(t, http.StatusOK, "*", http.MethodGet, m.URL("/vol/grow?count=4"), "")
	second.wantBare()
	if _, err := os.Stat(filepath.Join(added, "master")); err == nil {
		t.Fatal("a new state has begun in the first directory")
	}
	if got := shellOf(t, m, "disk.replace "+b); !strings.Contains(got, "mount the new disk, or add -force") {
		t.Fatal(got)
	}
	if got := shellOf(t, m, "disk.drain "+a); !strings.Contains(got, "also holds this server's state") {
		t.Fatal(got)
	}
	second.mount()
	awaitPrinted(t, m, "disk.list -json", `"state":"ok","mount":"`+b)
	expect(t, http.StatusOK, "kept", http.MethodGet, v.URL("/"+fid), "")

	m.Term()
	first.unmount()
	m.Restart("-acceptMissingState")
	first.mount()
	const ignored = "has an earlier state"
	awaitPrinted(t, m, "disk.list", "ok, "+ignored)
	awaitText(t, "the console", pageOf(m, "/ui/"), "The disk of "+a+" on "+v.Addr+" "+ignored)
	for _, name := range []string{"master", "cluster.secret"} {
		if err := os.RemoveAll(filepath.Join(a, name)); err != nil {
			t.Fatal(err)
		}
	}
	testcluster.WaitFor(t, "the warning ends", func() error {
		if got := shellOf(t, m, "disk.list"); strings.Contains(got, ignored) {
			return fmt.Errorf("it prints %s", got)
		}
		return nil
	})
}
