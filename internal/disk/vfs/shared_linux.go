package vfs

import (
	"io/fs"
	"math"
	"unsafe"

	"golang.org/x/sys/unix"
)

// From linux/fiemap.h.
const (
	ioctlFiemap  = 0xc020660b
	extentShared = 0x2000
)

type fiemap struct {
	start, length       uint64
	_, mapped, count, _ uint32
	extents             [128]struct {
		logical, _, length uint64
		_                  [2]uint64
		flags              uint32
		_                  [3]uint32
	}
}

// SharedBytes returns how much of a file of OS also belongs to a reflink copy or a snapshot. XFS and btrfs report that.
func SharedBytes(name string) (shared int64, _ error) {
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return 0, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written
	for m := new(fiemap); ; {
		m.length, m.count = math.MaxInt64, uint32(len(m.extents))
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), ioctlFiemap, uintptr(unsafe.Pointer(m))); errno != 0 {
			return 0, &fs.PathError{Op: "list the extents", Path: name, Err: errno}
		}
		for _, e := range m.extents[:m.mapped] {
			if m.start = e.logical + e.length; e.flags&extentShared != 0 {
				shared += int64(e.length)
			}
		}
		if m.mapped < m.count {
			return shared, nil
		}
	}
}
