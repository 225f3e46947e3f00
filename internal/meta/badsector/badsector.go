// Package badsector lets the readers of a server's state treat a sector that can't be read as damage of one file.
//
// It tells such a sector from a file system that has failed as a whole, reads a log around it, and keeps it from ending or
// blocking a process that has mapped the file. It repairs nothing.
package badsector

import (
	"errors"
	"io"
	"io/fs"
	"slices"

	"weed/internal/disk/vfs"
)

// beyondAnyEnd is an offset that no file reaches.
const beyondAnyEnd = 1 << 62

// Is reports whether a call that has opened and read a file, such as os.ReadFile, has met a bad sector.
// A file system that has shut down opens no file.
func Is(err error) bool {
	failed, ok := errors.AsType[*fs.PathError](err)
	return ok && failed.Op == "read" && vfs.IsUnreadable(failed)
}

// In is like Is for a file that may have been open for long.
func In(file io.ReaderAt, err error) bool { return Is(err) && checkFileSystem(file) == nil }

// checkFileSystem makes a read that needs no sector, and so fails only if the file system has shut down.
func checkFileSystem(file io.ReaderAt) error {
	if _, err := file.ReadAt(make([]byte, 1), beyondAnyEnd); vfs.IsUnreadable(err) {
		return err
	}
	return nil
}

// Pages are the offsets of the pages of a file that can't be read, in order.
type Pages []int64

// Overlap reports whether any of n bytes at an offset can't be read.
func (p Pages) Overlap(offset, n int64) bool {
	return slices.ContainsFunc(p, func(page int64) bool { return offset < page+vfs.PageBytes && page < offset+n })
}

// ReadAround is vfs.ReadAround for the first size bytes of a file. It fails if the file system has shut down.
func ReadAround(file io.ReaderAt, size int64) ([]byte, Pages, error) {
	content := make([]byte, size)
	_, bad, err := vfs.ReadAround(file, content, 0)
	if err == nil && len(bad) > 0 {
		err = checkFileSystem(file)
	}
	return content, bad, err
}
