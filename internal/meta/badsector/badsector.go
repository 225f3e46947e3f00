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
	"syscall"
)

const (
	// pageBytes is the least that a bad sector costs, because Linux reads whole pages.
	pageBytes = 4 << 10
	// beyondAnyEnd is an offset that no file reaches.
	beyondAnyEnd = 1 << 62
)

// Is reports whether a call that has opened and read a file, such as os.ReadFile, has met a bad sector.
// A file system that has shut down opens no file.
func Is(err error) bool {
	failed, ok := errors.AsType[*fs.PathError](err)
	return ok && failed.Op == "read" && errors.Is(failed.Err, syscall.EIO)
}

// In is like Is for a file that may have been open for long.
func In(file io.ReaderAt, err error) bool {
	if !Is(err) {
		return false
	}
	// This read needs no sector, so it fails only if the file system has shut down.
	_, err = file.ReadAt(make([]byte, 1), beyondAnyEnd)
	return !errors.Is(err, syscall.EIO)
}

// Exact returns a reader for which a bad sector costs only its own page. Linux reads ahead in units of many pages, and fails a unit as a whole.
func Exact(file io.ReaderAt) io.ReaderAt { return exact{file} }

type exact struct{ file io.ReaderAt }

func (e exact) ReadAt(p []byte, offset int64) (int, error) {
	n, err := e.file.ReadAt(p, offset)
	if Is(err) && readSinglePages(e.file, offset+int64(n)) {
		return e.file.ReadAt(p, offset)
	}
	return n, err
}

// Pages are the offsets of the pages of a file that can't be read, in order.
type Pages []int64

// Overlap reports whether any of n bytes at an offset can't be read.
func (p Pages) Overlap(offset, n int64) bool {
	return slices.ContainsFunc(p, func(page int64) bool { return offset < page+pageBytes && page < offset+n })
}

// ReadAround returns the first size bytes of a file, with zeros in place of the pages that can't be read.
func ReadAround(file io.ReaderAt, size int64) (content []byte, bad Pages, _ error) {
	content = make([]byte, size)
	for at := int64(0); at < size; {
		n, err := Exact(file).ReadAt(content[at:], at)
		if at += int64(n); at == size {
			break
		}
		if !In(file, err) {
			return nil, nil, err
		}
		page := at - at%pageBytes
		bad, at = append(bad, page), page+pageBytes
	}
	return content, bad, nil
}
