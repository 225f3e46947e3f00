package vfs

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

func (f *osFile) WriteBack(offset, length int64) error {
	err := control(f.File, func(fd int) error {
		return unix.SyncFileRange(fd, offset, length, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errors.ErrUnsupported), errors.Is(err, unix.EINVAL), errors.Is(err, unix.EPERM): // some sandboxes refuse the call
		return f.Sync()
	}
	return &fs.PathError{Op: "write back", Path: f.Name(), Err: err}
}

// prefetchBytes is the kernel's default read-ahead. The kernel may ignore the rest of a longer request.
const prefetchBytes = 128 << 10

func (f *osFile) Prefetch(offset, length int64) {
	_ = control(f.File, func(fd int) (err error) { // it is only advice
		// A step that begins inside a page would touch one page more than the limit, and leave a hole.
		for at, end := offset-offset%int64(os.Getpagesize()), offset+length; at < end && err == nil; at += prefetchBytes {
			err = unix.Fadvise(fd, at, min(prefetchBytes, end-at), unix.FADV_WILLNEED)
		}
		return err
	})
}
