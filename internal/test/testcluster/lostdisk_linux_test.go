//go:build integration

package testcluster_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weed/internal/test/need"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// boundDisk is a mount that can be taken away, and brought back with its files.
type boundDisk struct {
	t            *testing.T
	dir, backing string
}

func newBoundDisk(t *testing.T) *boundDisk {
	t.Helper()
	d := &boundDisk{t, t.TempDir(), t.TempDir()}
	d.mount()
	t.Cleanup(func() { _ = syscall.Unmount(d.dir, syscall.MNT_DETACH) })
	return d
}

func (d *boundDisk) mount() {
	d.t.Helper()
	need.Root(d.t, "mount a directory", syscall.Mount(d.backing, d.dir, "", syscall.MS_BIND, ""))
}

func (d *boundDisk) unmount() {
	d.t.Helper()
	if err := syscall.Unmount(d.dir, syscall.MNT_DETACH); err != nil {
		d.t.Fatal(err)
	}
}

func (d *boundDisk) remount(flags uintptr) {
	d.t.Helper()
	if err := syscall.Mount("", d.dir, "", syscall.MS_REMOUNT|syscall.MS_BIND|flags, ""); err != nil {
		d.t.Fatal(err)
	}
}

func (d *boundDisk) wantBare() {
	d.t.Helper()
	if files, _ := os.ReadDir(d.dir); len(files) > 0 {
		d.t.Fatalf("the bare mount point %s has %v", d.dir, files)
	}
}

func awaitText(t *testing.T, what string, text func() string, want string) {
	t.Helper()
	testcluster.WaitFor(t, what+" has "+want, func() error {
		if got := text(); !strings.Contains(got, want) {
			return fmt.Errorf("it is %.6000s", got)
		}
		return nil
	})
}

func pageOf(s *testcluster.Server, path string) func() string {
	return func() string { return string(testcluster.Do(http.MethodGet, s.URL(path), "", s3Login).Body) }
}

// TestPeerStartsWithoutItsState: each of three machines starts once without a disk that has its state, and serves its volumes meanwhile.
func TestPeerStartsWithoutItsState(t *testing.T) {
	t.Parallel()
	c := newMachines(t, 3, func() testcluster.Place { return testcluster.FreePlace(t) })
	disks := []*boundDisk{newBoundDisk(t), newBoundDisk(t), newBoundDisk(t)}
	c.join(c.all[0], "-master.mdir="+disks[0].dir)
	for i, m := range c.all[1:] {
		m.dir = disks[1+i].dir + "," + m.dir
		c.join(m)
	}
	c.putObjects(c.all[0].s3, objectBucket)
	c.awaitWell()
	for i, m := range c.all {
		d, other := disks[i], c.all[(i+1)%3]
		shell := func(command string) func() string {
			return func() string { printed, _ := c.shell(other, command); return printed }
		}
		m.Term()
		if i == 0 {
			d.remount(syscall.MS_RDONLY)
		} else {
			d.unmount()
		}
		m.Restart()
		awaitText(t, "the log", m.Log, "serves only its volumes")
		switch i {
		case 0:
			awaitText(t, "disk.list", shell("disk.list"), "read-only, holds the master's state")
			awaitText(t, "the console", pageOf(other.Server(), "/ui/"), "The disk of "+d.dir+" on "+m.at.Addr+" is read-only.")
			awaitText(t, "the metrics", pageOf(&testcluster.Server{Addr: m.volume}, "/metrics"), "weed_volume_disk_state") // with a key of -s3.config
			d.remount(0)
		case 1:
			awaitText(t, "disk.list", shell("disk.list"), "nothing is mounted at "+d.dir)
			d.wantBare()
			d.backing = t.TempDir()
			d.mount()
			awaitText(t, "disk.list", shell("disk.list -json"), `"blank"`)
			awaitText(t, "disk.replace", shell("disk.replace "+d.dir), "is in service")
		case 2:
			awaitText(t, "disk.forget", shell("disk.forget -yes "+d.dir), "is given up")
		}
		testcluster.WaitFor(t, "the machine is in sync again", func() error {
			if err := testcluster.Do(http.MethodGet, m.Server().URL("/cluster/synced"), "").Want(http.StatusOK); err != nil {
				return fmt.Errorf("%w\n%s", err, shell("volume.list")())
			}
			return nil
		})
	}
	disks[2].wantBare()
	for key, content := range someObjects {
		testcluster.WaitFor(t, key+" is read", func() error {
			if a := s3Do(c.all[2].s3, http.MethodGet, objectBucket+key, ""); string(a.Body) != content {
				return a.Err()
			}
			return nil
		})
	}
}

// TestCopiesOfALostDisk follows a volume with two copies and a volume with one copy through the loss and the return of their disk.
func TestCopiesOfALostDisk(t *testing.T) {
	t.Parallel()
	c, d := testcluster.New(t), newBoundDisk(t)
	m := c.StartMaster("-repairDelay=1s")
	victim := c.StartVolume("-dir="+d.dir, "-max=20")
	only := newBlobs(t, c, "one", "000")
	single := only.volume
	expect(t, http.StatusCreated, "*", http.MethodPut, victim.URL("/"+only.first), "the only copy")
	c.StartVolume()
	double := newBlobs(t, c, "two", "001").volume
	spare := c.StartVolume()
	forget := "volume.forget -yes -volumeId=" + single
	awaitPrinted(t, m, forget, victim.Addr+" has a copy")

	d.unmount()
	awaitText(t, "the metrics", pageOf(m, "/metrics"), "weed_master_broken_disks 1")
	awaitPrinted(t, m, "volume.list "+double, spare.Addr)
	awaitPrinted(t, m, "disk.forget -yes "+d.dir, "is given up")
	awaitPrinted(t, m, forget, "Volume "+single+" is given up")
	awaitPrinted(t, m, "volume.list "+single, "there is no volume")

	d.mount()
	awaitPrinted(t, m, "disk.replace "+d.dir, "the same disk as before")
	testcluster.WaitFor(t, "the copy that was rebuilt elsewhere is deleted", func() error {
		if left := files(t, d.dir, "two_"+double+".*"); len(left) > 0 {
			return fmt.Errorf("%v are left", left)
		}
		return nil
	})
	if len(files(t, d.dir, "one_"+single+".dat")) != 1 {
		t.Error("the only copy of the volume that was given up is deleted")
	}

	victim.Term()
	d.unmount()
	victim.Restart()
	awaitPrinted(t, m, "disk.list", "a disk was mounted at "+d.dir+" before") // the server itself remembers nothing
}

func TestShardsOfALostDiskAreRebuilt(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m := c.StartMaster()
	for range 3 {
		c.StartVolume("-dir="+t.TempDir()+","+t.TempDir(), "-max=4,4")
	}
	f := storeCodedFiles(t, c, "001")
	m.Term()
	m.Restart("-erasure=auto", "-erasure.after=1s")
	at := waitCoded(t, c.Volumes, f.volume, 2, 1)
	holder := c.Volumes[slices.IndexFunc(c.Volumes, func(v *testcluster.Server) bool { _, member := at.copies[v]; return !member })]
	awaitText(t, "the check", pageOf(m, "/cluster/synced"), "{}")
	holder.Kill()
	awaitText(t, "the check", pageOf(m, "/cluster/synced"), "of volume "+f.volume+" is down")
	holder.Restart()

	var list wire.DiskList
	var lost string
	shards := func(where func(dir string) bool) error {
		if err := json.Unmarshal([]byte(pageOf(m, wire.PathDisks)()), &list); err != nil {
			return err
		}
		for _, d := range list.Disks {
			if d.Server == holder.Addr && d.Shards > 0 && d.State == "ok" && where(d.Dir) {
				lost = cmp.Or(lost, d.Dir)
				return nil
			}
		}
		return fmt.Errorf("%+v", list.Disks)
	}
	testcluster.WaitFor(t, "the shard is listed", func() error { return shards(func(string) bool { return true }) })
	if err := os.Rename(lost, lost+".away"); err != nil {
		t.Fatal(err)
	}
	testcluster.WaitFor(t, "the shard is on the other disk", func() error { return shards(func(dir string) bool { return dir != lost }) })
	f.wantAll()
}

func TestSeparateServersListTheirDisks(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m := c.StartMaster()
	c.StartVolume()
	filer := c.StartFiler()
	awaitPrinted(t, m, "disk.list", "ok, holds the master's state")
	awaitPrinted(t, m, "disk.drain "+filer.Dir, "is the directory of the filer")
	testcluster.WaitFor(t, "the filer's disk has been probed", func() error {
		if strings.Count(pageOf(m, wire.PathDisks)(), "totalBytes") < 3 {
			return errors.New("it has no size")
		}
		return nil
	})
	for _, s := range []*testcluster.Server{filer, m} {
		if err := os.Rename(s.Dir, s.Dir+".away"); err != nil {
			t.Fatal(err)
		}
		if s == filer {
			awaitText(t, "the console", pageOf(m, "/ui/"), "The disk of "+s.Dir+" on "+s.Addr+" is missing.")
			awaitText(t, "the metrics", pageOf(m, "/metrics"), "weed_master_broken_disks 1")
			filer.Kill()
			awaitText(t, "the metrics", pageOf(m, "/metrics"), "weed_master_broken_disks 0")
		}
	}
	awaitText(t, "the metrics", pageOf(m, "/metrics"), "weed_master_broken_disks 1")
}

// Server returns the machine's master.
func (m *machine) Server() *testcluster.Server {
	return &testcluster.Server{Process: m.Process, Addr: m.at.Addr}
}
