//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"weed/internal/test/loopdisk"
	"weed/internal/test/testcluster"
)

// TestDiskThatLeftIsReleased: no process keeps a file on a disk that has left its path. XFS could not be mounted again otherwise.
func TestDiskThatLeftIsReleased(t *testing.T) {
	t.Parallel()
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	c := newDiskMachines(t, 1)
	m, pulled := c.all[0], newLoopDisk(t)
	for _, other := range []string{m.disk(2), m.disk(3)} {
		c.must(errors.Join(os.MkdirAll(other, 0o755), syscall.Mount("tmpfs", other, "tmpfs", 0, "size=1g")))
		t.Cleanup(func() { _ = syscall.Unmount(other, syscall.MNT_DETACH) })
	}
	mount := func() {
		c.must(errors.Join(os.MkdirAll(m.disk(1), 0o755), syscall.Mount(pulled.Dir, m.disk(1), "", syscall.MS_BIND, "")))
	}
	mount()
	t.Cleanup(func() { _ = syscall.Unmount(m.disk(1), syscall.MNT_DETACH) })
	var disk syscall.Stat_t
	c.must(syscall.Stat(pulled.Dir, &disk))
	isReleased := func() error {
		open, _ := filepath.Glob("/proc/[0-9]*/fd/*")
		for _, path := range open {
			isOwn := strings.HasPrefix(path, fmt.Sprintf("/proc/%d/", os.Getpid())) // the test keeps the loop disk open
			if file := (syscall.Stat_t{}); !isOwn && syscall.Stat(path, &file) == nil && file.Dev == disk.Dev {
				name, _ := os.Readlink(path)
				return fmt.Errorf("%s is %s", path, name)
			}
		}
		return nil
	}
	c.start(m, 3, "-master.repairDelay=10m")
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	if isReleased() == nil {
		t.Fatal("the store does not use the disk")
	}

	c.must(syscall.Unmount(m.disk(1), syscall.MNT_DETACH))
	testcluster.WaitFor(t, "the disk is released", isReleased)
	c.wantObjects(m.s3, "/first")
	mount()
	c.awaitWhole(m.seats()...)
}

// TestDisksUnderOtherNames: at a boot, each disk is mounted where its neighbor was, and so gets another port. No data moves for that.
func TestDisksUnderOtherNames(t *testing.T) {
	t.Parallel()
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	c := newDiskMachines(t, 1)
	m := c.all[0]
	var disks []*loopdisk.Disk
	mountAll := func(turn int) {
		for i, d := range disks {
			at := m.disk((i+turn)%len(disks) + 1)
			c.must(errors.Join(os.MkdirAll(at, 0o755), syscall.Mount(d.Dir, at, "", syscall.MS_BIND, "")))
		}
	}
	unmountAll := func() {
		for i := range disks {
			c.must(syscall.Unmount(m.disk(i+1), syscall.MNT_DETACH))
		}
	}
	logs := func() (all []string) {
		for _, d := range disks {
			found, _ := filepath.Glob(filepath.Join(d.Dir, "*.dat"))
			all = append(all, found...)
		}
		return all
	}
	for range 4 {
		disks = append(disks, newLoopDisk(t))
	}
	mountAll(0)
	t.Cleanup(unmountAll)
	c.start(m, 4, "-disks.sameDevice=false", "-master.repairDelay=10m")
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	m.Term()

	before := logs()
	unmountAll()
	mountAll(1)
	m.Restart()
	c.wantObjects(m.s3, "/first")
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	c.awaitMembers(m, 2, 3, 4)
	if out, _ := c.shell(m, "volume.list; disk.list"); strings.Contains(out, "orphan") || strings.Contains(out, "missing") || strings.Contains(out, "is down") {
		t.Error(out)
	}
	copies := map[string]int{}
	for _, name := range logs() {
		copies[filepath.Base(name)]++
	}
	for _, name := range before {
		if _, err := os.Stat(name); err != nil || copies[filepath.Base(name)] != 2 {
			t.Errorf("%s has %d copies: %v", name, copies[filepath.Base(name)], err)
		}
	}
}

// TestDisksWithOneWhoseReadsHang: a frozen file system still serves reads, and a real disk that hangs does not. Here the image of the
// disk is on a frozen file system. The loop device then waits in a write, and all reads queue up behind that write.
func TestDisksWithOneWhoseReadsHang(t *testing.T) {
	t.Parallel()
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	c, below := newDiskMachines(t, 1), newLoopDisk(t)
	m, hung := c.all[0], loopdisk.New(t, filepath.Join(below.Dir, "disk"), "1G")
	sample := filepath.Join(hung.Dir, "sample")
	c.must(errors.Join(os.MkdirAll(m.disk(2), 0o755), os.WriteFile(sample, []byte("sample"), 0o600)))
	c.start(m, 3, "-disks="+strings.Join([]string{hung.Dir, m.disk(2), m.disk(3), m.disk(4)}, ","))
	c.useOwnSecret(m.disk(2))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	open, err := os.Open(sample)
	c.must(err)
	t.Cleanup(func() { _ = open.Close() })
	c.must(dropCaches(hung.Dir))

	thaw := below.Freeze()
	c.wantObjects(m.s3, "/first")
	c.awaitShell(m, "disk.list", "failed: the disk does not respond")
	read := make(chan error, 1)
	go func() {
		_, err := io.ReadAll(open)
		read <- err
	}()
	c.wantObjects(m.s3, "/first")
	c.putObjects(m.s3, "/second")
	c.wantObjects(m.s3, "/second")
	select {
	case err := <-read:
		t.Fatalf("reads do not hang: %v", err)
	default:
	}
	thaw()
	c.must(<-read)
	c.awaitWhole(m.seats()...)
	c.wantObjects(m.s3, "/second")
}

// dropCaches makes the next reads of the files below a directory go to their disk.
func dropCaches(dir string) error {
	return filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		var f *os.File
		if err == nil && entry.Type().IsRegular() {
			f, err = os.Open(name)
		}
		if f != nil {
			return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
		}
		if errors.Is(err, fs.ErrNotExist) { // the servers run
			return nil
		}
		return err
	})
}
