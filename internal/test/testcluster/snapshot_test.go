//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// copyPair is a volume on the servers a and b.
type copyPair struct {
	*testing.T
	c           *testcluster.Cluster
	master      *testcluster.Server // that the test asks
	a, b        *testcluster.Server
	fid, volume string
	blobs       map[string]string // "" for a deleted blob
}

func startCopyPair(t *testing.T, masters int) *copyPair {
	k := &copyPair{T: t, c: testcluster.New(t), blobs: map[string]string{}}
	k.c.StartMasters(masters, "-defaultReplication=001", "-repairDelay=1s")
	k.a, k.b, k.master = k.c.StartVolume("-max=1"), k.c.StartVolume("-max=1"), k.c.WaitLeader(k.c.Masters...)
	testcluster.WaitFor(t, "fids", func() error {
		a := testcluster.Do(http.MethodGet, k.master.URL("/dir/assign?count=100"), "")
		if a.Status == http.StatusOK {
			k.fid = a.Field(t, "fid")
		}
		return a.Want(http.StatusOK)
	})
	k.volume, _, _ = strings.Cut(k.fid, ",")
	k.write(3)
	return k
}

func (k *copyPair) write(blobs int) (last string) {
	k.Helper()
	for range blobs {
		last = fmt.Sprint(k.fid, "_", len(k.blobs)+1)
		k.blobs[last] = "blob " + last
		testcluster.WaitFor(k, "a put", func() error {
			return testcluster.Do(http.MethodPut, k.b.URL("/"+last), k.blobs[last]).Want(http.StatusCreated)
		})
	}
	return last
}

func (k *copyPair) remove(fid string) {
	k.Helper()
	expect(k.T, http.StatusAccepted, "*", http.MethodDelete, k.b.URL("/"+fid), "")
	k.blobs[fid] = ""
}

// snapshot copies the directory of b, which is idle. rollBack puts the copy in its place.
func (k *copyPair) snapshot() (rollBack func()) {
	k.Helper()
	aside := filepath.Join(k.TempDir(), "snapshot")
	k.b.Pause()
	if err := os.CopyFS(aside, os.DirFS(k.b.Dir)); err != nil {
		k.Fatal(err)
	}
	k.b.Resume()
	return func() {
		if err := os.RemoveAll(k.b.Dir); err != nil {
			k.Fatal(err)
		}
		if err := os.Rename(aside, k.b.Dir); err != nil {
			k.Fatal(err)
		}
	}
}

// shows waits until a page of the master has a text, or with want false until it no longer has it.
func (k *copyPair) shows(path, text string, want bool) {
	k.Helper()
	testcluster.WaitFor(k, fmt.Sprintf("%s has %q: %v", path, text, want), func() error {
		if a := testcluster.Do(http.MethodGet, k.master.URL(path), ""); a.Status != http.StatusOK || strings.Contains(string(a.Body), text) != want {
			return fmt.Errorf("%d %s", a.Status, a.Body)
		}
		return nil
	})
}

func (k *copyPair) shell(command string) {
	k.Helper()
	if out, code := weed(k.T, "shell", "-master="+k.master.Addr, "-c", command); code != 0 {
		k.Fatalf("%s: %s", command, out)
	}
}

func (k *copyPair) wantAll(on *testcluster.Server) {
	k.Helper()
	for fid, want := range k.blobs {
		testcluster.WaitFor(k, fid+" is read", func() error {
			a := testcluster.Do(http.MethodGet, on.URL("/"+fid), "")
			if want == "" {
				return a.Want(http.StatusNotFound)
			}
			if a.Status == http.StatusNotFound || a.Status == http.StatusOK && string(a.Body) != want {
				k.Fatalf("%s: %d %s", fid, a.Status, a.Body)
			}
			return a.Want(http.StatusOK)
		})
	}
}

// awaitRefusal waits until b has asked in vain to go on without a.
func (k *copyPair) awaitRefusal() {
	k.Helper()
	testcluster.WaitFor(k, "b is refused", func() error {
		if !strings.Contains(k.b.Log(), "waits for a longer copy") {
			return fmt.Errorf("its log is %s", k.b.Log())
		}
		return nil
	})
}

// rebuild waits until the volume has gone on without a, on b and a new server.
func (k *copyPair) rebuild() {
	k.Helper()
	added := k.c.StartVolume("-max=1")
	testcluster.WaitFor(k, "the volume is rebuilt", func() error {
		if at, err := locations(k.master, k.volume); err != nil || !slices.Contains(at, added.Addr) {
			return fmt.Errorf("it is on %v: %w", at, err)
		}
		return nil
	})
}

func (k *copyPair) wantNoCopyOnA() {
	k.Helper()
	testcluster.WaitFor(k, "the old copy is deleted", func() error {
		if left := files(k.T, k.a.Dir, k.volume+".*"); len(left) > 0 {
			return fmt.Errorf("%v are left", left)
		}
		return nil
	})
}

// The disk of b returns as an older snapshot, and a is late. So is the master that has led.
func TestOlderSnapshotWaitsForTheLongerCopy(t *testing.T) {
	t.Parallel()
	k := startCopyPair(t, 3)
	rollBack := k.snapshot()
	k.write(10)
	testcluster.WaitFor(t, "the other masters know the length", func() error {
		log, err := os.Stat(filepath.Join(k.a.Dir, k.volume+".dat"))
		for _, m := range k.c.Masters {
			if a := testcluster.Do(http.MethodGet, m.URL("/internal/extents"), ""); err == nil && !strings.Contains(string(a.Body), fmt.Sprint(`"l":`, log.Size())) {
				return fmt.Errorf("%s", a.Body)
			}
		}
		return err
	})
	k.a.Kill()
	k.b.Kill()
	k.master.Kill()
	others := k.c.Others(k.master)
	for _, m := range others {
		m.Term()
	}
	for _, m := range others {
		m.Restart()
	}
	k.master = others[0]
	rollBack()
	k.b.Restart()
	k.shows("/cluster/overview", "is older than the volume was", true)
	k.awaitRefusal()
	k.a.Restart()
	testcluster.WaitFor(t, "b has caught up", func() error { return sameLogs(k.volume+".dat", k.a, k.b) })
	k.wantAll(k.b)
}

// An operator has accepted the older snapshot, and then the longer copy returns.
func TestOrphanWithRecordsIsReclaimed(t *testing.T) {
	t.Parallel()
	for name, rebuilt := range map[string]bool{"the volume lacks a copy": false, "the volume was rebuilt and encoded": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := startCopyPair(t, 1)
			rollBack := k.snapshot()
			k.write(10)
			k.remove(k.fid + "_1")
			k.shows("/vol/status", `"FileCount":12`, true)
			k.a.Kill()
			k.b.Kill()
			rollBack()
			k.b.Restart()
			k.shows("/cluster/overview", "waits for the copy on "+k.a.Addr, true)
			k.awaitRefusal()
			k.shell(fmt.Sprintf("volume.adopt -yes -volumeId=%s -server=%s", k.volume, k.b.Addr))
			if rebuilt {
				k.rebuild()
				k.write(2)
				k.c.StartVolume("-max=1")
				k.shows("/dir/status", k.c.Volumes[3].Addr, true)
				k.shell("erasure.set -volumeId=" + k.volume + " 2+1") // auto would encode it again when a is back
				waitCoded(t, k.c.Volumes[1:], k.volume, 2, 1)
			} else {
				k.shows("/vol/status", `"InSync":true`, true)
			}
			k.remove(k.fid + "_2")
			k.a.Restart()
			k.shows("/cluster/overview", "only the orphan replica on "+k.a.Addr+" has", true)
			k.shows("/metrics", "weed_master_orphans_with_records 1", true)
			k.shell("volume.reclaim -yes")
			k.wantAll(k.b)
			if rebuilt {
				k.wantNoCopyOnA()
			} else {
				k.wantAll(k.a)
			}
			k.shows("/cluster/overview", "orphan", false)
		})
	}
}

// A server whose copy was rebuilt returns to a leader that has never missed it.
func TestRebuiltCopyIsDeleted(t *testing.T) {
	t.Parallel()
	for name, recovered := range map[string]bool{"after a restart": false, "after a recovery": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := startCopyPair(t, 1)
			k.a.Term()
			k.rebuild()
			k.remove(k.fid + "_1")
			k.master.Kill()
			if recovered {
				recoverMaster(t, k.master)
			}
			k.master.Restart("-peers=")
			k.a.Restart()
			if recovered {
				k.shows("/cluster/overview", `"orphans":1`, true)
				k.shell("volume.reclaim -yes")
			}
			k.wantNoCopyOnA()
			k.wantAll(k.b)
		})
	}
}
