package vfs

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

var _ Puncher = (*osFile)(nil)

func (f *osFile) Punch(offset, length int64) error {
	err := control(f.File, func(fd int) error {
		return unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
	})
	if err != nil {
		return &fs.PathError{Op: "punch a hole", Path: f.Name(), Err: err}
	}
	return nil
}
