package vfs

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Sync leaves out the time stamps, which saves a journal commit when the size has not changed.
func (f *osFile) Sync() error {
	if err := control(f.File, unix.Fdatasync); err != nil {
		return &fs.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
	}
	return nil
}

// openDirect opens a file for writes that pass the page cache and are durable when they return. It returns nil if that fails, as on a
// file system without such writes.
func openDirect(name string) *os.File {
	f, _ := os.OpenFile(name, os.O_WRONLY|unix.O_DIRECT|unix.O_DSYNC, 0)
	return f
}

func uncache(fd int, offset, length int64) error {
	return unix.Fadvise(fd, offset, length, unix.FADV_DONTNEED)
}

// allocate gives a range its blocks before it is written. ext4 otherwise books each block of 4 KiB by itself, which is a fifth of a large
// write's CPU. Other file systems are left alone: btrfs would stop compressing, and NFS would need a round trip.
//
// The size of the file stays, so a crash leaves no bytes that nobody wrote. A failure is for the write to report.
func allocate(fd int, offset, length int64) {
	var st unix.Statfs_t
	if unix.Fstatfs(fd, &st) == nil && st.Type == unix.EXT4_SUPER_MAGIC {
		_ = unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, offset, length)
	}
}

func stopReadAhead(fd int) error { return unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM) }
