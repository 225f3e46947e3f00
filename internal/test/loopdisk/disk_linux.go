package loopdisk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weed/internal/test/need"
)

// A Disk is an ext4 in a file. Its faults are those of a real disk.
type Disk struct {
	Dir string // where it is mounted

	t           *testing.T
	image, size string
	root        *os.File // of the mount; ioctls go through it, so they can never reach another file system

	drive  string // where tools/slowdisk serves the image, or "" for a disk that cannot have bad sectors
	broken []placedSector
}

const (
	ioctlFreeze, ioctlThaw = 0xc0045877, 0xc0045878
	ioctlShutdown          = 0x8004587d
	shutdownWithoutFlush   = 2
)

// New mounts an empty disk of a size such as "2G" at dir, which it creates. The image is beside dir.
func New(t *testing.T, dir, size string) *Disk {
	t.Helper()
	return create(&Disk{t: t, Dir: dir, size: size})
}

func create(d *Disk) *Disk {
	d.t.Helper()
	d.image = d.Dir + ".image"
	d.must(os.MkdirAll(d.Dir, 0o755))
	need.Root(d.t, "mount a disk", d.mountEmpty())
	d.t.Cleanup(func() { d.eject(syscall.MNT_DETACH) })
	return d
}

func run(words ...string) error {
	if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", words[0], err, out)
	}
	return nil
}

func (d *Disk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(d.Dir, err)
	}
}

func (d *Disk) mountEmpty() error {
	if err := run("mkfs.ext4", "-q", "-m0", "-b", "4096", "-N", "4096", d.image, d.size); err != nil {
		return err
	}
	return d.insert()
}

// insert mounts an image that has no bad sectors yet.
func (d *Disk) insert() error {
	if d.drive != "" {
		if err := startDrive(d.image, d.drive); err != nil {
			return err
		}
	}
	return d.mount()
}

// eject undoes insert.
func (d *Disk) eject(flags int) {
	d.t.Helper()
	d.unmount(flags)
	if d.drive != "" {
		d.must(syscall.Unmount(d.drive, syscall.MNT_DETACH))
		d.broken = nil
	}
}

func (d *Disk) mount() (err error) {
	source := d.image
	if d.drive != "" {
		source = filepath.Join(d.drive, "disk")
	}
	if err = run("mount", "-o", "loop", source, d.Dir); err == nil {
		d.root, err = os.Open(d.Dir)
	}
	return err
}

func (d *Disk) unmount(flags int) {
	d.t.Helper()
	d.must(d.root.Close())
	// A killed process releases its files a moment after it has vanished. A child of the test holds the test's files until its exec.
	for end, tick := time.Now().Add(time.Minute), time.Tick(20*time.Millisecond); ; <-tick {
		if err := syscall.Unmount(d.Dir, flags); !errors.Is(err, syscall.EBUSY) || time.Now().After(end) {
			d.must(err)
			return
		}
	}
}

// Freeze lets writes hang until thaw. A process that waits for a frozen disk can't be killed, so the disk also thaws when the test ends or
// is interrupted.
func (d *Disk) Freeze() (thaw func()) {
	fd, err := unix.FcntlInt(d.root.Fd(), unix.F_DUPFD_CLOEXEC, 0) // the disk may be swapped while it is frozen
	d.must(err)
	interrupts := make(chan os.Signal, 1)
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
		defer func() { _ = unix.Close(fd) }() // nothing was written through it
		select {
		case <-interrupts:
			d.t.Error("interrupted")
		case <-done:
		}
		if signal.Stop(interrupts); ioctl(ioctlThaw) != nil {
			d.t.Error(d.Dir, "stays frozen")
		}
	}()
	thaw = sync.OnceFunc(func() {
		close(done)
		<-thawed
	})
	d.t.Cleanup(thaw) // it runs before the cleanups that kill the servers
	return thaw
}

// Fill takes all free space, as another program would.
func (d *Disk) Fill() (free func()) {
	f, err := os.Create(filepath.Join(d.Dir, "filler"))
	d.must(err)
	for at, size := int64(0), int64(256<<20); size >= 1<<10; {
		if unix.Fallocate(int(f.Fd()), 0, at, size) == nil {
			at += size
		} else {
			size /= 2
		}
	}
	d.must(f.Close())
	return func() {
		if err := os.Remove(f.Name()); !errors.Is(err, os.ErrNotExist) { // a power cut may have removed it
			d.must(err)
			d.must(d.root.Sync()) // or the next power cut would fill the disk again
		}
	}
}

// Fail gives I/O errors from now on, and loses what was not synced, as a power cut does. repair needs the disk unused.
func (d *Disk) Fail() (repair func()) {
	d.must(unix.IoctlSetPointerInt(int(d.root.Fd()), ioctlShutdown, shutdownWithoutFlush))
	return func() {
		d.unmount(0)
		d.must(d.mount())
	}
}

// Protect makes an unused disk read-only.
func (d *Disk) Protect() (undo func()) {
	d.must(syscall.Mount("", d.Dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	return func() { d.must(syscall.Mount("", d.Dir, "", syscall.MS_REMOUNT, "")) }
}

// Hide leaves an empty mount point. Nothing may be written there.
func (d *Disk) Hide() (show func()) {
	d.must(syscall.Mount("tmpfs", d.Dir, "tmpfs", 0, "size=64m"))
	return func() {
		if written, _ := os.ReadDir(d.Dir); len(written) > 0 {
			d.t.Errorf("%s was written to the bare mount point %s", written[0].Name(), d.Dir)
		}
		d.must(syscall.Unmount(d.Dir, syscall.MNT_DETACH))
	}
}

// Unmount takes an unused disk away, and leaves its bare mount point. Nothing may be written there.
func (d *Disk) Unmount() (mount func()) {
	d.must(syscall.Unmount(d.Dir, syscall.MNT_DETACH))
	d.must(d.root.Close())
	mount = sync.OnceFunc(func() {
		if written, _ := os.ReadDir(d.Dir); len(written) > 0 {
			d.t.Errorf("%s was written to the bare mount point %s", written[0].Name(), d.Dir)
		}
		d.must(d.mount())
	})
	d.t.Cleanup(mount)
	return mount
}

// Swap mounts an empty disk in the place of a disk that may be in use.
func (d *Disk) Swap() {
	d.eject(syscall.MNT_DETACH)
	d.must(errors.Join(os.Remove(d.image), d.mountEmpty()))
}

// Snapshot saves the disk as it is now, also while it is in use. rollBack mounts that state in the place of the unused disk.
func (d *Disk) Snapshot() (rollBack func()) {
	saved := d.image + ".snapshot"
	thaw := d.Freeze()
	err := run("cp", "--sparse=always", d.image, saved)
	thaw()
	d.must(err)
	return func() {
		d.eject(0)
		d.must(errors.Join(os.Rename(saved, d.image), d.insert()))
	}
}

// Abort has ext4 meet an error, after which it refuses all writes and still serves reads. The disk may be in use.
func (d *Disk) Abort() {
	d.must(unix.Syncfs(int(d.root.Fd())))
	if err := syscall.Mount("", d.Dir, "", syscall.MS_REMOUNT, "errors=remount-ro,abort"); !errors.Is(err, syscall.EROFS) {
		d.must(err)
	}
}
