package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncData leaves out the time stamps, which saves a journal commit when the size has not changed.
func syncData(fd int) error { return unix.Fdatasync(fd) }

// openDirect opens a file for writes that pass the page cache and are durable when they return. It returns nil if that fails, as on a
// file system without such writes.
func openDirect(name string) *os.File {
	f, _ := os.OpenFile(name, os.O_WRONLY|unix.O_DIRECT|unix.O_DSYNC, 0)
	return f
}

func uncache(fd int, offset, length int64) error {
	return unix.Fadvise(fd, offset, length, unix.FADV_DONTNEED)
}
