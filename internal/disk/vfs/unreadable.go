package vfs

import (
	"errors"
	"io"
	"os"
	"runtime"
	"slices"
	"syscall"
)

// PageBytes is what a bad sector makes unreadable. Only a write of the whole page heals the sector: the system would have to read the page
// before it could write a part.
const PageBytes = 4096

// PageOf returns the offset of the page that holds an offset.
func PageOf(offset int64) int64 { return offset - offset%PageBytes }

// linuxENODATA is how Linux reports a drive's medium error. ext4 turns it into EIO, but XFS and direct calls pass it on.
const linuxENODATA = syscall.Errno(61)

// IsUnreadable reports whether an error may come from a bad sector. A disk that has failed as a whole gives the same error.
func IsUnreadable(err error) bool {
	return errors.Is(err, syscall.EIO) || runtime.GOOS == "linux" && errors.Is(err, linuxENODATA)
}

// A BadPage is a page of a file that a working disk has failed to read.
type BadPage struct {
	Offset int64
	Stays  bool // it has failed again after it was written
}

// BadPagesOf returns the bad pages that a file of a watched disk has met. It does not touch the disk.
func BadPagesOf(f File) []BadPage {
	if watched, ok := f.(interface{ BadPages() []BadPage }); ok {
		return watched.BadPages()
	}
	return nil
}

// ReadAround is ReadAt with zeros in the place of unreadable pages. It returns the offsets of those pages.
func ReadAround(f io.ReaderAt, p []byte, offset int64) (n int, bad []int64, err error) {
	for n < len(p) && err == nil {
		var read int
		read, err = f.ReadAt(p[n:], offset+int64(n))
		if n += read; n < len(p) && IsUnreadable(err) {
			page := PageOf(offset + int64(n))
			end := int(min(page+PageBytes-offset, int64(len(p))))
			clear(p[n:end])
			n, bad, err = end, append(bad, page), nil
		}
	}
	return n, bad, err
}

// WritePages is WriteAt that also heals the last page of a file. XFS reads that page first, even for a write that covers all its bytes. So the
// page is filled with zeros, which are then truncated. A crash in between leaves those zeros.
func WritePages(f File, p []byte, offset int64) error {
	end := offset + int64(len(p))
	if size, err := f.Size(); err != nil || end < size || end%PageBytes == 0 || PageOf(end) < offset {
		_, err := f.WriteAt(p, offset)
		return err
	}
	if _, err := f.WriteAt(slices.Concat(p, make([]byte, PageBytes-end%PageBytes)), offset); err != nil {
		return err
	}
	return f.Truncate(end)
}

// IsBadPage reports whether the page with an offset is unreadable.
func IsBadPage(f io.ReaderAt, offset int64) bool {
	_, err := f.ReadAt(make([]byte, 1), PageOf(offset))
	return IsUnreadable(err)
}

// IsAtBadBlock reports whether a bad sector explains why a write or a truncation has failed at an offset. A block of the file system may
// have several pages. So at the end of a file, where nothing can be read, the page before the offset counts too.
func IsAtBadBlock(f io.ReaderAt, offset int64) bool {
	return IsBadPage(f, offset) || offset > 0 && offset%PageBytes == 0 && IsBadPage(f, offset-1)
}

// Uncache advises the system to drop a range of a file from memory, so that the next read shows what the disk has. A length of 0 means
// the rest of the file.
func Uncache(f File, offset, length int64) {
	if cached, ok := f.(Uncacher); ok {
		_ = cached.Uncache(offset, length) // it is only advice
	}
}

// StopReadAhead has the system read only those pages of an open file that are asked for.
func StopReadAhead(f File) {
	if own, ok := f.(*osFile); ok {
		_ = control(own.File, stopReadAhead) // it is only advice
	}
}

// folioBytes is the largest unit in which Linux caches what it reads ahead.
const folioBytes = 2 << 20

// ReadAt fails exactly at a bad page. Linux fails the whole unit of its cache, which may hold hundreds of intact blobs. So a failed
// read is repeated with units of one page.
func (f *osFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	// Linux returns the bytes before a bad page without an error. Only the next call has the error, unless the file is closed by then.
	if err == nil || !IsUnreadable(err) && (n == 0 || !errors.Is(err, os.ErrClosed)) {
		return n, err
	}
	// The failure may have taken so long that the disk's files were closed. The place is still worth knowing.
	if _, closed := f.Stat(); closed != nil {
		again, err := os.Open(f.Name())
		if err != nil {
			return n, closed
		}
		defer again.Close() //nolint:errcheck // it is only read
		if now, err := again.Stat(); err != nil || !os.SameFile(now, f.opened) {
			return n, closed
		}
		f = &osFile{File: again}
	}
	offset += int64(n)
	StopReadAhead(f)
	Uncache(f, offset-offset%folioBytes, folioBytes)
	more, err := f.File.ReadAt(p[n:], offset)
	return n + more, err
}
