//go:build integration

package testcluster_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"weed/internal/cluster/problems"
	"weed/internal/disk"
	"weed/internal/disk/vfs"
	"weed/internal/test/loopdisk"
	"weed/internal/test/need"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// A nas is one machine with the file systems or the memory of a small server at home.
type nas struct{ *fillingMachine }

// onNAS runs a test in its own mount namespace.
func onNAS(t *testing.T, test func(nas)) {
	t.Helper()
	t.Parallel()
	testcluster.Binary(t) // for the other process too
	if loopdisk.InPrivateMounts(t) {
		c, noise := newDiskMachines(t, 1), make([]byte, 1<<20)
		rand.Read(noise)
		c.must(os.MkdirAll(c.all[0].dir, 0o750))
		test(nas{&fillingMachine{diskMachines: c, machine: c.all[0], content: string(noise)}})
	}
}

func (n nas) run(program string, args ...string) {
	n.t.Helper()
	if out, err := exec.Command(need.Program(n.t, program), args...).CombinedOutput(); err != nil {
		n.t.Fatalf("%s: %v: %s", program, err, out)
	}
}

// mount runs a program whose last argument is the mount point.
func (n nas) mount(program string, args ...string) {
	n.t.Helper()
	n.run(program, args...)
	n.t.Cleanup(func() { n.must(syscall.Unmount(args[len(args)-1], syscall.MNT_DETACH)) })
}

func (n nas) image(size, mkfs string, flags ...string) (name string) {
	name = filepath.Join(n.t.TempDir(), "image")
	n.run("truncate", "-s", size, name)
	n.run(mkfs, append(flags, name)...)
	return name
}

func (n nas) awaitAnswer(method, path, body string, status int) {
	n.t.Helper()
	testcluster.WaitFor(n.t, method+" "+path, func() error { return n.do(method, path, body).Want(status) })
}

// store stores objects of one MiB.
func (n nas) store(objects int) {
	n.t.Helper()
	n.awaitAnswer(http.MethodPut, "/nas", "", http.StatusOK)
	for i := range objects {
		n.awaitAnswer(http.MethodPut, fmt.Sprint("/nas/", i), n.content, http.StatusOK)
	}
}

// awaitParts waits until the parts of the space, in whole MiB, meet a condition.
func (n nas) awaitParts(what string, holds func(map[string]int) bool) {
	n.t.Helper()
	testcluster.WaitFor(n.t, what, func() error {
		parts := map[string]int{}
		for _, p := range n.space().Parts {
			parts[p.Name] = int((p.Bytes + 1<<19) >> 20)
		}
		if len(parts) == 0 || !holds(parts) {
			return fmt.Errorf("the parts are %v", parts)
		}
		return nil
	})
}

func (n nas) usage(dir string) vfs.Usage {
	u, err := vfs.OS.Usage(dir)
	n.must(err)
	return u
}

func TestSnapshotStopsAutomaticVacuums(t *testing.T) {
	onNAS(t, func(n nas) {
		const objects = 240
		root, snapshot := n.dir, filepath.Join(n.dir, "snapshot")
		n.mount("mount", "-o", "loop,commit=2", n.image("500M", "/sbin/mkfs.btrfs", "-q"), root)
		n.dir = filepath.Join(root, "data")
		n.alone(n.machine, "-secretFile="+n.secret, "-s3.config="+n.identities, "-volume.max=0", "-master.garbageThreshold=0.2")
		n.store(objects)
		n.run("btrfs", "subvolume", "snapshot", "-r", root, snapshot)
		before := n.usage(root).FreeBytes
		for i := range objects {
			if i%5 < 2 {
				n.awaitAnswer(http.MethodDelete, fmt.Sprint("/nas/", i), "", http.StatusNoContent)
			}
		}
		n.awaitParts("the deletions are done", func(parts map[string]int) bool { return parts[problems.PartData] == objects*3/5 })
		testcluster.WaitFor(t, "a vacuum has freed nothing", func() error {
			if o := n.get(wire.PathOverview); !strings.Contains(o, `"unfreed"`) {
				return errors.New(o)
			}
			return nil
		})
		n.awaitVerdict(n.machine, 1, "Vacuums free no space in "+n.dir, "Delete the snapshots")
		after := n.usage(root).FreeBytes
		if t.Logf("the free space has gone from %d to %d MiB", before>>20, after>>20); after < before/2 {
			t.Error("the vacuums have gone on")
		}
		n.awaitAnswer(http.MethodPut, "/nas/new", n.content, http.StatusOK)
		n.run("btrfs", "subvolume", "delete", "-c", snapshot)
		n.awaitParts("the vacuums go on", func(parts map[string]int) bool { return parts[problems.PartGarbage] <= objects/6 })
		n.awaitVerdict(n.machine, 0)
	})
}

// Each restart forgets which vacuums have freed nothing.
func TestReflinkCopyNeverLetsVacuumsFillTheDisk(t *testing.T) {
	onNAS(t, func(n nas) {
		const objects = 340
		root, saved := n.dir, filepath.Join(n.dir, "saved")
		n.mount("mount", "-o", "loop", n.image("700M", "/sbin/mkfs.xfs", "-q"), root)
		n.dir = filepath.Join(root, "data")
		n.alone(n.machine, "-secretFile="+n.secret, "-s3.config="+n.identities, "-volume.max=0", "-master.garbageThreshold=0.2")
		n.store(objects)
		n.Term()
		n.run("cp", "-a", "--reflink=always", n.dir, saved)
		n.Restart()
		before := n.usage(root).FreeBytes
		for i := range objects {
			if i%20 < 9 {
				n.awaitAnswer(http.MethodDelete, fmt.Sprint("/nas/", i), "", http.StatusNoContent)
			}
		}
		n.awaitParts("the deletions are done", func(parts map[string]int) bool { return parts[problems.PartData] == objects*11/20 })
		for range 6 {
			n.Term()
			n.Restart()
			n.awaitVerdict(n.machine, 1, "Vacuums free no space in "+n.dir, "reflink copies")
			after := n.usage(root).FreeBytes
			if t.Logf("the free space has gone from %d to %d MiB", before>>20, after>>20); after < before/2 {
				t.Fatal("the vacuums have gone on")
			}
		}
		n.awaitAnswer(http.MethodPut, "/nas/new", n.content, http.StatusOK)
		n.must(os.RemoveAll(saved))
		n.awaitParts("the vacuums go on", func(parts map[string]int) bool { return parts[problems.PartGarbage] <= objects/6 })
		n.awaitVerdict(n.machine, 0)
	})
}

func TestBindMountsOfOneDiskAddUpToIt(t *testing.T) {
	onNAS(t, func(n nas) {
		shared := loopdisk.New(t, filepath.Join(t.TempDir(), "disk"), "2G").Dir
		for i := 1; i <= 4; i++ {
			part := filepath.Join(shared, fmt.Sprint(i))
			n.must(errors.Join(os.Mkdir(part, 0o750), os.Mkdir(n.disk(i), 0o750)))
			n.mount("mount", "--bind", part, n.disk(i))
		}
		n.content = n.content[:128<<10] // too small for a stripe
		n.start(n.machine, 4, "-secretFile="+n.secret, "-survive=1", "-master.garbageThreshold=1")
		n.store(104)
		for i := range 8 {
			n.awaitAnswer(http.MethodDelete, fmt.Sprint("/nas/", 13*i), "", http.StatusNoContent)
		}
		n.awaitParts("the parts add up to df", func(parts map[string]int) bool {
			u := n.usage(shared)
			off := parts[problems.PartReserve] + parts[problems.PartFree] - int((u.FreeBytes+u.WithheldBytes)>>20)
			return n.space().RawBytes == u.TotalBytes && max(off, -off) <= 2 &&
				parts[problems.PartData] == 12 && parts[problems.PartRedundancy] == 4 && parts[problems.PartUnencoded] == 8 && parts[problems.PartGarbage] == 2
		})
		n.awaitVerdict(n.machine, 0, "4 disks of 127.0.0.1 share loop", "10.0 MiB will come back", "Not yet encoded 8.0 MiB")
		for _, p := range n.space().Parts {
			if command, ok := strings.CutPrefix(p.Command, "weed shell -c "); ok {
				n.awaitShell(n.machine, strings.Trim(command, "'"))
			}
		}
		n.awaitParts("the commands have freed space", func(parts map[string]int) bool {
			return parts[problems.PartUnencoded] < 8 && parts[problems.PartGarbage] < 2
		})
	})
}

func TestStoreOnNTFSStartsAgain(t *testing.T) {
	onNAS(t, func(n nas) {
		n.mount("ntfs-3g", n.image("300M", "/sbin/mkfs.ntfs", "-qFf"), n.dir)
		n.alone(n.machine, "-s3.config="+n.identities)
		n.store(1)
		n.secret = filepath.Join(n.dir, "cluster.secret")
		n.awaitVerdict(n.machine, 1, "can read the secret in "+n.secret)
		n.Term()
		n.alone(n.machine, "-s3.config="+n.identities)
		n.awaitAnswer(http.MethodGet, "/nas/0", "", http.StatusOK)
		n.awaitVerdict(n.machine, 1, "fixed modes")
	})
}

func TestMergerfsWithoutItsCacheNamesTheWayOut(t *testing.T) {
	onNAS(t, func(n nas) {
		n.mount("mergerfs", "-o", "cache.files=off,minfreespace=1M", t.TempDir(), n.dir)
		flags := []string{"-s3.config=" + n.identities}
		for _, next := range []string{"-master.mdir", "-filer.dir"} {
			if n.alone(n.machine, flags...); n.Wait() == 0 || !strings.Contains(n.Log(), "no mmap") || !strings.Contains(n.Log(), next) {
				t.Fatal(n.Log())
			}
			flags = append(flags, next+"="+t.TempDir())
		}
		n.alone(n.machine, flags...)
		n.store(1)
		if a := n.do(http.MethodGet, "/nas/0", ""); string(a.Body) != n.content {
			t.Errorf("status %d with %d bytes", a.Status, len(a.Body))
		}
	})
}

func TestStatusNamesAShortageOfMemory(t *testing.T) {
	onNAS(t, func(n nas) {
		meminfo := filepath.Join(t.TempDir(), "meminfo")
		n.must(os.WriteFile(meminfo, []byte("MemTotal: 262144 kB\n"), 0o644))
		n.mount("mount", "--bind", meminfo, "/proc/meminfo")
		n.start(n.machine, 3, "-secretFile="+n.secret)
		n.awaitVerdict(n.machine, 1, "is short of memory: it has 256.0 MiB, and needs about 512.0 MiB")
	})
}

func TestFourDisksFitInto512MiB(t *testing.T) {
	onNAS(t, func(n nas) {
		meminfo := filepath.Join(t.TempDir(), "meminfo")
		n.must(os.WriteFile(meminfo, []byte("MemTotal: 524288 kB\n"), 0o644))
		n.mount("mount", "--bind", meminfo, "/proc/meminfo")
		n.start(n.machine, 4, "-secretFile="+n.secret, "-filer.maxMB=4")
		n.store(1)
		n.awaitVerdict(n.machine, 0)
		content := strings.Repeat(n.content, 16)
		for range 3 { // a shortage is reported only if it lasts for three heartbeats
			var uploads errgroup.Group
			for i := range 30 {
				uploads.Go(func() error { return n.do(http.MethodPut, fmt.Sprint("/nas/", i), content).Want(http.StatusOK) })
			}
			n.must(uploads.Wait())
			if o := n.get(wire.PathOverview); strings.Contains(o, `"neededBytes"`) {
				t.Fatalf("the store asks for more memory: %s", o)
			}
		}
	})
}

func TestDiskListRemembersTheDriveOfALostDisk(t *testing.T) {
	onNAS(t, func(n nas) {
		lost, fast := loopdisk.New(t, n.disk(4), "256M"), loopdisk.New(t, filepath.Join(t.TempDir(), "ssd"), "1G")
		for i := 1; i <= 3; i++ {
			loopdisk.New(t, n.disk(i), "256M")
		}
		drive, flags := filepath.Base(disk.MountOf(lost.Dir).Source), []string{"-secretFile=" + n.secret, "-disks.metadata=" + fast.Dir}
		n.start(n.machine, 4, flags...)
		n.awaitVerdict(n.machine, 0, lost.Dir)
		n.awaitShell(n.machine, "disk.drain "+lost.Dir)
		n.awaitShell(n.machine, "disk.list", " drained", drive)
		free := fast.Fill()
		n.awaitShell(n.machine, "disk.list", "full, ")
		free()
		n.Term()
		lost.Unmount()
		n.start(n.machine, 4, flags...)
		n.awaitShell(n.machine, "disk.list", "nothing is mounted at "+lost.Dir+" "+drive)
	})
}
