package volume

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/storage"
)

// faultyDisks is a server's two disks in memory, /a and /b. Faults hit /a.
type faultyDisks struct{ *vfs.Mem }

func newFaultyDisks() faultyDisks { return faultyDisks{vfs.NewMem()} }

func (d faultyDisks) configure(c *Config) {
	c.FS, c.Fsync, c.DiskTimeout, c.Pulse = d.Mem, storage.SyncAlways, 400*time.Millisecond, 100*time.Millisecond
	c.Dirs = []storage.Directory{{Path: "/a", MaxVolumes: 20}, {Path: "/b", MaxVolumes: 7}} // so new volumes go to /a
}

// fail has all calls to /a, or only those that change it, return what fault returns.
func (d faultyDisks) fail(readsToo bool, fault func() error) {
	d.SetFault(func(op vfs.Op) error {
		if (op.Path == "/a" || strings.HasPrefix(op.Path, "/a/")) && (readsToo || op.Kind.Mutates()) {
			return fault()
		}
		return nil
	})
}

// hang has calls to /a wait until thaw is called.
func (d faultyDisks) hang(t *testing.T, readsToo bool) (thaw func()) {
	thawed := make(chan struct{})
	d.fail(readsToo, func() error { <-thawed; return nil })
	thaw = sync.OnceFunc(func() { close(thawed) })
	t.Cleanup(thaw)
	return thaw
}

func (d faultyDisks) has(name string) bool {
	_, err := d.Stat(name)
	return err == nil
}

// awaitDisk waits for a heartbeat that shows the first disk in a condition.
func (m *fakeMaster) awaitDisk(t *testing.T, condition string) wire.Heartbeat {
	t.Helper()
	beat, _ := m.await(t, m.count(), func(b wire.Heartbeat) bool { return b.Disks[0].Condition() == condition })
	return beat
}

func (n *node) command(c wire.DiskCommand) *answer {
	n.t.Helper()
	body, _ := json.Marshal(c)
	return n.do("POST", wire.PathDisk, string(body))
}

func (n *node) finish(c wire.DiskCommand) {
	n.t.Helper()
	eventually(n.t, c.Op+" is done", func() bool {
		var a wire.DiskAnswer
		n.command(c).want(200).json(&a)
		return a.Done
	})
}

func (n *node) awaitBlob(path, content string) {
	n.t.Helper()
	eventually(n.t, path+" is served", func() bool { return n.get(path).StatusCode == 200 })
	n.get(path).is(content)
}

func TestBrokenDiskIsSkippedAndComesBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		err      error // nil for a hang
		readsToo bool
		state    string
	}{
		"frozen":    {nil, false, "failed"},
		"hung":      {nil, true, "failed"},
		"errors":    {syscall.EIO, true, "failed"},
		"read-only": {syscall.EROFS, false, "read-only"},
		"forbidden": {syscall.EACCES, false, "read-only"}, // as for a user other than root
		"missing":   {syscall.ENOENT, true, "missing"},
	} {
		for _, atStart := range []bool{false, true} {
			if atStart && name == "missing" {
				continue // only a real mount can be missed at the start
			}
			t.Run(fmt.Sprint(name, ", at the start: ", atStart), func(t *testing.T) {
				t.Parallel()
				d := newFaultyDisks()
				n := start(t, d.configure)
				n.put("/3,01637037d6", "before")
				if atStart {
					n.stop()
				}
				heal := func() { d.SetFault(nil) }
				if c.err == nil {
					heal = d.hang(t, c.readsToo)
				} else {
					d.fail(c.readsToo, func() error { return c.err })
				}
				var stuck sync.WaitGroup
				if atStart {
					n = run(t, d.configure)
				} else if c.err == nil {
					stuck.Go(func() { _, _ = n.try("PUT", "/3,02637037d6", strings.NewReader("stuck")) })
				}
				t.Cleanup(heal)
				n.create(4, "") // it may meet the fault before the probe does
				n.put("/4,01637037d6", "meanwhile")
				beat, _ := n.master.await(t, n.master.count(), func(b wire.Heartbeat) bool {
					return b.Disks[0].State == c.state && b.Disks[0].SpareBytes == 0 && b.Disks[1].Volumes > 0
				})
				if free := beat.Max - beat.Blocked - beat.Held; free != 6 || beat.Disks[1].Volumes != 1 {
					t.Errorf("%d free slots, disks %+v", free, beat.Disks)
				}
				awaitReady(t, n)
				n.do("PUT", "/3,03637037d6", "refused").want(503)
				if !c.readsToo && (c.err != nil || !atStart) {
					n.get("/3,01637037d6").want(200).is("before")
				}

				heal()
				stuck.Wait()
				n.master.await(t, n.master.count(), func(b wire.Heartbeat) bool { return b.Disks[0].State == "ok" && b.Disks[0].SpareBytes > 0 })
				n.awaitBlob("/3,01637037d6", "before")
				n.get("/3,03637037d6").want(404)
				n.put("/3,04637037d6", "after")
				n.get("/4,01637037d6").want(200).is("meanwhile")
			})
		}
	}
}

// TestGroupGoesOnWithoutHungCopy: the hung server still answers on the network, and keeps its leases for other volumes.
func TestGroupGoesOnWithoutHungCopy(t *testing.T) {
	t.Parallel()
	for hung, role := range []string{"primary", "follower"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			d := newFaultyDisks()
			p := pairUpWith(t, "", func(i int, c *Config) {
				if i == hung {
					d.configure(c)
				}
			})
			bad, good := p.nodes[hung], p.nodes[1-hung]
			thaw := d.hang(t, true)
			var stuck sync.WaitGroup
			stuck.Go(func() {
				if a, err := good.try("PUT", "/3,02637037d6", strings.NewReader("on one copy")); err == nil && a.StatusCode == 201 {
					t.Error("a put was acknowledged without the hung copy")
				}
			})
			eventually(t, "the hung copy is left out", func() bool {
				status := good.node.Store.Member(3).Status()
				return len(status.Config.Members) == 1 && status.InSync
			})
			good.get("/3,ff637037d6").want(200).is("first")
			good.do("DELETE", "/3,ff637037d6", "").want(202)

			// The copy is rebuilt on the server's other disk. When the old disk is back, its outdated copy is not believed.
			eventually(t, "the hung copy is evicted", func() bool { return bad.node.Store.Member(3) == nil })
			bad.do("POST", wire.PathVolumeCreate, `{"id":3,"replication":"001"}`).want(200)
			eventually(t, "the copy is rebuilt", func() bool {
				good.do("POST", wire.PathVolumeCopies, fmt.Sprintf(`{"id":3,"add":%q}`, bad.addr))
				return bad.node.Store.Member(3).Status().InSync
			})
			thaw()
			stuck.Wait()
			eventually(t, "the old copy is removed", func() bool { return !d.has("/a/3.dat") })
			p.takePart()
			bad.get("/3,ff637037d6").want(404)
		})
	}
}

func TestServerStopsAlthoughADiskHangs(t *testing.T) {
	t.Parallel()
	d := newFaultyDisks()
	n := start(t, d.configure)
	n.put("/3,01637037d6", "kept")
	n.master.awaitDisk(t, "ok")
	d.hang(t, true)
	n.master.awaitDisk(t, "failed")
	n.failsToClose = true
	n.stop()
	n.master.await(t, 0, func(b wire.Heartbeat) bool { return b.Leaving })
}

// TestDrainSavesVolumes drains a disk that takes writes, and a disk that is read-only, whose files stay.
func TestDrainSavesVolumes(t *testing.T) {
	t.Parallel()
	for _, readOnly := range []bool{false, true} {
		d := newFaultyDisks()
		n := start(t, d.configure)
		stored := map[string]string{"/3,01637037d6": noise(3<<20, 1)}
		n.put("/3,01637037d6", stored["/3,01637037d6"])
		n.command(wire.DiskCommand{Op: wire.DiskForget, Dir: "/a"}).want(409).says("disk.drain")
		if readOnly {
			d.fail(false, func() error { return syscall.EROFS })
			eventually(t, "the disk is out of service", n.node.AnyDiskOut)
		}
		n.command(wire.DiskCommand{Op: wire.DiskDrain, Dir: "/a"}).want(200)
		for key, moved := 2, 0; moved < 3; key++ { // some more after the move
			path := fmt.Sprintf("/3,%02x637037d6", key)
			if n.do("PUT", path, path).StatusCode == 201 {
				if stored[path] = path; d.has("/b/3.dat") {
					moved++
				}
			}
			n.get("/3,01637037d6", "Range", "bytes=0-9").want(206)
		}
		n.finish(wire.DiskCommand{Op: wire.DiskDrain, Dir: "/a"})
		if d.has("/a/3.dat") != readOnly {
			t.Errorf("read-only: %v, but the old log exists: %v", readOnly, !readOnly)
		}
		n.stop()
		d.SetFault(nil)
		n = run(t, d.configure)
		n.master.awaitDisk(t, wire.DiskDrained)
		n.finish(wire.DiskCommand{Op: wire.DiskUndrain, Dir: "/a"})
		eventually(t, "the old log is deleted when the disk can be written", func() bool { return !d.has("/a/3.dat") })
		for path, content := range stored {
			n.get(path).want(200).is(content)
		}
	}
}

func TestBalanceAmongDisks(t *testing.T) {
	t.Parallel()
	n := start(t, newFaultyDisks().configure)
	for id := range uint32(3) {
		n.create(4+id, "")
	}
	var plan wire.DiskAnswer
	if n.command(wire.DiskCommand{Op: wire.DiskPlan}).want(200).json(&plan); len(plan.Moves) != 2 {
		t.Fatalf("plan %+v", plan.Moves)
	}
	for _, m := range plan.Moves {
		n.finish(wire.DiskCommand{Op: wire.DiskMove, Dir: m.To, Volume: m.Volume})
	}
	plan = wire.DiskAnswer{}
	if n.command(wire.DiskCommand{Op: wire.DiskPlan}).want(200).json(&plan); len(plan.Moves) != 0 || len(n.node.Store.In("/b")) != 2 {
		t.Fatalf("second plan %+v", plan.Moves)
	}
}

func TestRemovedDirectoryIsReportedUntilForgotten(t *testing.T) {
	t.Parallel()
	d := newFaultyDisks()
	run(t, d.configure).stop()
	onlyB := func(c *Config) {
		d.configure(c)
		c.Dirs = c.Dirs[1:]
	}
	n := run(t, onlyB)
	if disks := n.node.Disks(); len(disks) != 2 || disks[1].Dir != "/a" || disks[1].State != "missing" {
		t.Fatalf("%+v", disks)
	}
	n.finish(wire.DiskCommand{Op: wire.DiskForget, Dir: "/a"})
	n.stop()
	if disks := run(t, onlyB).node.Disks(); len(disks) != 1 {
		t.Fatalf("%+v", disks)
	}
}

// TestMovesAvoidOldCopies: a disk that was drained while it was read-only is used again, and its old files can't be deleted.
func TestMovesAvoidOldCopies(t *testing.T) {
	t.Parallel()
	d := newFaultyDisks()
	n := start(t, d.configure)
	n.put("/3,01637037d6", noise(1<<10, 1)) // the largest volume is the first choice of a plan
	d.fail(false, func() error { return syscall.EROFS })
	eventually(t, "the disk is out of service", n.node.AnyDiskOut)
	n.finish(wire.DiskCommand{Op: wire.DiskDrain, Dir: "/a"})
	n.put("/3,02637037d6", "after the drain")
	n.create(4, "")
	n.create(5, "")
	n.stop()
	d.SetFault(func(op vfs.Op) error {
		if strings.HasPrefix(op.Path, "/a/3.") && op.Kind == vfs.OpRemove {
			return syscall.EPERM
		}
		return nil
	})
	n = run(t, d.configure)
	n.finish(wire.DiskCommand{Op: wire.DiskReplace, Dir: "/a"})
	var plan wire.DiskAnswer
	if n.command(wire.DiskCommand{Op: wire.DiskPlan}).want(200).json(&plan); len(plan.Moves) != 1 || plan.Moves[0].Volume == 3 {
		t.Fatalf("plan %+v", plan.Moves)
	}
	n.stop()

	n = run(t, func(c *Config) {
		d.configure(c)
		c.Dirs = append(c.Dirs, storage.Directory{Path: "/c", MaxVolumes: 7})
		c.Dirs[0], c.Dirs[2] = c.Dirs[2], c.Dirs[0] // the last of equally empty disks is the first choice of a drain
	})
	n.finish(wire.DiskCommand{Op: wire.DiskDrain, Dir: "/b"})
	if !d.has("/c/3.dat") || !d.has("/a/3.dat") {
		t.Error("volume 3 is not in /c, or its old copy is gone")
	}
	n.get("/3,02637037d6").want(200).is("after the drain")
}

// TestDiskThatLostItsPathIsToldApart: the disk that is gone may have volumes, so it stays in the list.
func TestDiskThatLostItsPathIsToldApart(t *testing.T) {
	t.Parallel()
	first, second, spare := t.TempDir(), filepath.Join(t.TempDir(), "disk"), filepath.Join(t.TempDir(), "spare")
	configure := func(c *Config) {
		c.FS, c.Dirs = vfs.OS, []storage.Directory{{Path: first, MaxVolumes: 7}, {Path: second, MaxVolumes: 7}}
	}
	run(t, configure).stop()
	if err := os.Rename(second, spare); err != nil {
		t.Fatal(err)
	}
	run(t, configure).stop()
	if err := errors.Join(os.RemoveAll(second), os.Rename(spare, second)); err != nil {
		t.Fatal(err)
	}
	n := run(t, configure)
	if disks := n.node.Disks(); len(disks) != 3 || disks[1].Use != "" || !strings.Contains(disks[2].Reason, "another disk has taken its path") {
		t.Fatalf("%+v", disks)
	}
	n.finish(wire.DiskCommand{Op: wire.DiskForget, Dir: second})
	if disks := n.node.Disks(); len(disks) != 2 || disks[1].Use != "" {
		t.Fatalf("%+v", disks)
	}
}

// TestReplaceCanBeRepeated: the response to the first command may have been lost.
func TestReplaceCanBeRepeated(t *testing.T) {
	t.Parallel()
	first, second := t.TempDir(), filepath.Join(t.TempDir(), "disk")
	n := run(t, func(c *Config) {
		c.FS, c.Dirs = vfs.OS, []storage.Directory{{Path: first, MaxVolumes: 7}, {Path: second, MaxVolumes: 7}}
	})
	replace := wire.DiskCommand{Op: wire.DiskReplace, Dir: second}
	n.command(replace).want(409)
	for range 2 { // the second new disk is no repetition
		if err := errors.Join(os.Rename(second, filepath.Join(t.TempDir(), "away")), os.Mkdir(second, 0o755)); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			var a wire.DiskAnswer
			if n.command(replace).want(200).json(&a); !a.Done || a.Same || a.Disk.IsBroken() {
				t.Fatalf("%+v", a)
			}
			if _, err := os.Stat(filepath.Join(second, ".weed.disk")); err != nil {
				t.Fatal("the new disk is not in service: ", err)
			}
		}
	}
}

// TestStuckCallsHoldNothingOfOtherDisks: a put with the whole budget of uploads, and a scrub, are stuck in /a.
func TestStuckCallsHoldNothingOfOtherDisks(t *testing.T) {
	t.Parallel()
	d := newFaultyDisks()
	n := start(t, func(c *Config) {
		d.configure(c)
		c.UploadBudgetBytes, c.FileSizeLimitBytes, c.DiskTimeout = 1<<20, 1<<20, 2*time.Second
	})
	n.put("/3,01637037d6", "read by the scrub")
	n.create(4, "")
	n.finish(wire.DiskCommand{Op: wire.DiskMove, Dir: "/b", Volume: 4})
	var requests sync.WaitGroup
	defer requests.Wait()
	thaw := d.hang(t, true)
	defer thaw()
	large := noise(1<<20, 1)
	n.do("POST", wire.PathVolumeScrub+"?volumeId=3", "").want(200)
	requests.Go(func() { n.do("PUT", "/3,02637037d6", large) })
	n.master.awaitDisk(t, "failed")

	eventually(t, "the other disk takes a put", func() bool { return n.do("PUT", "/4,01637037d6", large).StatusCode == 201 })
	if got := n.scrubNow(4); got.Error != "" {
		t.Errorf("the scrub of the other disk: %+v", got)
	}
	n.get("/readyz").want(200)
	// A stop just after the thaw would find a disk that still counts as hung.
	thaw()
	n.master.awaitDisk(t, "ok")
}
