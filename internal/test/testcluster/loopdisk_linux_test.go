package testcluster_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

const privateMountsVariable = "WEEDTEST_PRIVATE_MOUNTS"

// inPrivateMounts reports whether the test runs in a mount namespace of its own. If not, it has run the test there, and the caller returns.
func inPrivateMounts(t *testing.T) bool {
	t.Helper()
	if os.Getenv(privateMountsVariable) != "" {
		return true
	}
	args := []string{"-test.v", "-test.run=^" + t.Name() + "$"}
	flag.Visit(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "chaos.") {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	child := exec.Command(os.Args[0], args...)
	child.Env, child.Stdout, child.Stderr = append(os.Environ(), privateMountsVariable+"=1"), os.Stdout, os.Stderr
	child.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // Go then makes all mounts private
	if err := child.Start(); err != nil {
		t.Skipf("no mount namespace can be created here (root is needed): %v", err)
	}
	if err := child.Wait(); err != nil {
		t.Error(err)
	}
	return false
}

// loopDisk is an ext4 in a file. Its faults are those of a real disk.
type loopDisk struct {
	t          *testing.T
	image, dir string
	root       *os.File // of the mount; ioctls go through it, so they can never reach another file system
}

const (
	ioctlFreeze, ioctlThaw = 0xc0045877, 0xc0045878
	ioctlShutdown          = 0x8004587d
	shutdownWithoutFlush   = 2
)

func newLoopDisk(t *testing.T) *loopDisk {
	t.Helper()
	base := t.TempDir()
	d := &loopDisk{t: t, image: filepath.Join(base, "image"), dir: filepath.Join(base, "disk")}
	d.must(os.Mkdir(d.dir, 0o755))
	if err := d.mountEmpty(); err != nil {
		t.Skipf("no disk can be mounted here: %v", err)
	}
	d.openRoot()
	t.Cleanup(func() { d.must(errors.Join(d.root.Close(), syscall.Unmount(d.dir, syscall.MNT_DETACH))) })
	return d
}

func (d *loopDisk) mountEmpty() error {
	for _, command := range [][]string{{"mkfs.ext4", "-q", "-m0", "-T", "largefile", "-N", "4096", d.image, "2G"}, {"mount", "-o", "loop", d.image, d.dir}} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", command[0], err, out)
		}
	}
	return nil
}

func (d *loopDisk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(d.dir, err)
	}
}

func (d *loopDisk) openRoot() {
	var err error
	d.root, err = os.Open(d.dir)
	d.must(err)
}

// freeze lets writes hang until thaw. A process that waits for a frozen disk can't be killed, so the disk also thaws when the test ends or
// is interrupted.
func (d *loopDisk) freeze() (thaw func()) {
	fd, interrupts := int(d.root.Fd()), make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	thawed, done := make(chan struct{}), make(chan struct{})
	ioctl := func(request uintptr) error {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, 0); errno != 0 {
			return errno
		}
		return nil
	}
	d.must(ioctl(ioctlFreeze))
	go func() {
		defer close(thawed)
		select {
		case <-interrupts:
			d.t.Error("interrupted")
		case <-done:
		}
		if signal.Stop(interrupts); ioctl(ioctlThaw) != nil {
			d.t.Error(d.dir, "stays frozen")
		}
	}()
	thaw = sync.OnceFunc(func() {
		close(done)
		<-thawed
	})
	d.t.Cleanup(thaw) // it runs before the cleanups that kill the servers
	return thaw
}

// fill takes all free space, as another program would.
func (d *loopDisk) fill() (free func()) {
	f, err := os.Create(filepath.Join(d.dir, "filler"))
	d.must(err)
	for at, size := int64(0), int64(256<<20); size >= 1<<10; {
		if unix.Fallocate(int(f.Fd()), 0, at, size) == nil {
			at += size
		} else {
			size /= 2
		}
	}
	d.must(f.Close())
	return func() { d.must(os.Remove(f.Name())) }
}

// fail gives I/O errors from now on, and loses what was not synced. repair needs the disk unused.
func (d *loopDisk) fail() (repair func()) {
	d.must(unix.IoctlSetPointerInt(int(d.root.Fd()), ioctlShutdown, shutdownWithoutFlush))
	return func() {
		d.must(errors.Join(d.root.Close(), syscall.Unmount(d.dir, 0)))
		d.must(exec.Command("mount", "-o", "loop", d.image, d.dir).Run())
		d.openRoot()
	}
}

// protect makes an unused disk read-only.
func (d *loopDisk) protect() (undo func()) {
	d.must(syscall.Mount("", d.dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	return func() { d.must(syscall.Mount("", d.dir, "", syscall.MS_REMOUNT, "")) }
}

// hide leaves an empty mount point. Nothing may be written there.
func (d *loopDisk) hide() (show func()) {
	d.must(syscall.Mount("tmpfs", d.dir, "tmpfs", 0, "size=64m"))
	return func() {
		if written, _ := os.ReadDir(d.dir); len(written) > 0 {
			d.t.Errorf("%s was written to the bare mount point %s", written[0].Name(), d.dir)
		}
		d.must(syscall.Unmount(d.dir, syscall.MNT_DETACH))
	}
}
