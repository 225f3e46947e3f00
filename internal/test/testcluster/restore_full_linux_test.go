//go:build integration

package testcluster_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// smallMachine is a machine whose disks are small file systems.
type smallMachine struct {
	diskMachines
	*machine
	disks int
}

// newSmallMachine starts a machine with five disks of a size. secret is the file of another machine's secret, or "".
func newSmallMachine(t *testing.T, size, secret string, flags ...string) smallMachine {
	t.Helper()
	c := newDiskMachines(t, 1)
	s := smallMachine{c, c.all[0], 5}
	if secret != "" {
		c.secret = secret
	}
	c.must(os.MkdirAll(s.dir, 0o755))
	for n := 1; n <= s.disks; n++ {
		c.must(os.Symlink(smallDisk(t, "size="+size), s.disk(n)))
	}
	c.start(s.machine, s.disks, append([]string{"-secretFile=" + c.secret, "-volume.max=0", "-master.repairDelay=10m"}, flags...)...)
	return s
}

func (s smallMachine) overview() (o wire.Overview) {
	_ = json.Unmarshal([]byte(s.get(wire.PathOverview)), &o) // the caller waits for what it needs
	return o
}

func (s smallMachine) erasure() (status client.ErasureStatus) {
	_ = json.Unmarshal([]byte(s.get("/vol/erasure")), &status)
	return status
}

func (s smallMachine) tool(words ...string) *testcluster.Process {
	return testcluster.Start(s.t, append(words, "-master="+s.at.Addr, "-secretFile="+s.secret)...)
}

func noiseOf(n int) string {
	noise := make([]byte, 256<<10)
	rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(noise)
	return string(noise)
}

func noiseKey(n int) string { return fmt.Sprintf("/noise/%05d", n) }

func (s smallMachine) put(path, content string) {
	s.t.Helper()
	testcluster.WaitFor(s.t, "PUT "+path, func() error {
		return s3DoWithin(testcluster.Patience, s.s3, http.MethodPut, path, content).Want(http.StatusOK)
	})
}

// fill stores objects until they take a share of the usable space, and returns their number.
func (s smallMachine) fill(percent uint64) (objects int) {
	s.t.Helper()
	s.put("/noise", "")
	s.put(noiseKey(0), noiseOf(0))
	s.awaitMargin(s.machine, 2)
	for objects = 1; ; objects++ {
		if objects%8 == 0 {
			space := problems.SpaceOf(new(s.overview()))
			if stored := uint64(objects * len(noiseOf(0))); space.Disks == s.disks && stored*100 > (space.DataBytes+space.UsableBytes)*percent {
				s.t.Log(space.String())
				return objects
			}
		}
		s.put(noiseKey(objects), noiseOf(objects))
	}
}

// follow waits until a tool ends, or a volume meets a condition. That may take longer than the usual patience, as long as volumes are encoded.
func (s smallMachine) follow(tool *testcluster.Process, until func(client.ErasureVolume) bool) {
	s.t.Helper()
	for coded, done := 0, false; !done; {
		testcluster.WaitFor(s.t, "the tool ends, or another volume is encoded", func() error {
			volumes := s.erasure().Volumes
			done = ended(&testcluster.Server{Process: tool}) || slices.ContainsFunc(volumes, until)
			now := len(slices.DeleteFunc(volumes, func(v client.ErasureVolume) bool { return v.State != client.ErasureCoded }))
			if now <= coded && !done {
				return fmt.Errorf("%s\n%.3000s", tool.Log(), s.get("/vol/erasure"))
			}
			coded = now
			return nil
		})
	}
}

// A store with -survive=2 is nearly full. Three copies of its volumes would not fit its disks.
func TestAFullStoreIsRestored(t *testing.T) {
	t.Parallel()
	const size = "64m"
	old := newSmallMachine(t, size, "", "-survive=2")
	objects := old.fill(82)
	// The first volumes get garbage below the threshold of vacuums, so their encoding makes them shorter than they are in the backup.
	isDeleted := func(n int) bool { return n < objects/4 && n%6 == 0 }
	for n := range objects {
		if isDeleted(n) {
			old.must(s3DoWithin(testcluster.Patience, old.s3, http.MethodDelete, noiseKey(n), "").Want(http.StatusNoContent))
		}
	}
	testcluster.WaitFor(t, "the deleted objects are garbage", func() error {
		if space := problems.SpaceOf(new(old.overview())); space.DataBytes > uint64((objects-objects/25)*len(noiseOf(0))*101/100) {
			return errors.New(space.String())
		}
		return nil
	})
	backup := filepath.Join(t.TempDir(), "backup")
	if run := old.tool("backup", "-all", "-to="+backup); run.Wait() != 0 {
		t.Fatal(run.Log())
	}
	sizes := map[uint32]uint64{}
	for _, v := range old.erasure().Volumes {
		sizes[v.VolumeID] = v.Size
	}
	old.Kill()

	run := testcluster.Start(t, "restore", "-from="+backup, "-dir="+smallDisk(t, "size="+size), "-secretFile="+old.secret)
	if run.Wait() != 1 || !strings.Contains(run.Log(), "are missing") {
		t.Errorf("a restore onto one disk: %s", run.Log())
	}

	// The new store learns its number from the backup.
	fresh := newSmallMachine(t, size, old.secret)
	run = fresh.tool("restore", "-from="+backup, "-rate=20MB")
	fresh.follow(run, func(v client.ErasureVolume) bool { return v.State == client.ErasureCoded && v.Size < sizes[v.VolumeID] })
	if run.Kill(); run.Wait() != 0 {
		t.Logf("the restore is interrupted with %d of %d volumes", len(fresh.erasure().Volumes), len(sizes))
		run = fresh.tool("restore", "-from="+backup)
		fresh.follow(run, func(client.ErasureVolume) bool { return false })
	}
	if run.Wait() != 0 || strings.Contains(run.Log(), "warning: volume") {
		t.Fatal(run.Log())
	}
	if losses := fresh.overview().Survive.Losses; losses != 2 {
		t.Errorf("the store is to survive %d losses", losses)
	}
	for _, v := range fresh.erasure().Volumes {
		if v.Wish != "inherit" || v.Size > 1<<20 && v.Scheme != "3+2" {
			t.Errorf("volume %d of %d bytes has the policy %s and the scheme %q", v.VolumeID, v.Size, v.Wish, v.Scheme)
		}
	}
	fresh.awaitMargin(fresh.machine, 2)
	for n := range objects {
		if a := s3DoWithin(testcluster.Patience, fresh.s3, http.MethodGet, noiseKey(n), ""); (string(a.Body) == noiseOf(n)) == isDeleted(n) {
			t.Fatalf("object %d: status %d with %d bytes", n, a.Status, len(a.Body))
		}
	}
	fresh.put(noiseKey(objects), noiseOf(objects))
}
