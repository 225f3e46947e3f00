package record

import (
	"encoding/binary"
	"errors"

	"weed/internal/disk/vfs"
)

// A record that no copy has intact is copied with a mark over its first bytes:
//
//	cookie 4 | key 8 | size 4 | lostMagic 4 | sum 4
//
// The mark keeps the record's key and length, so the blob reads as an error, and never as missing or as an older version. It has the
// record's Sum, by which a repair recognizes the original. No data size can be lostMagic, so nothing in the record passes for intact.
const (
	// MarkSize is the length of the mark in bytes.
	MarkSize  = HeaderSize + 8
	lostMagic = 0xCC4F5354
	// UnknownCookie is in the mark of a record whose cookie is lost, too.
	UnknownCookie = 0
)

// ErrMarked is why a record with the mark is bad.
var ErrMarked = errors.New("the blob was damaged in the copy from which this copy was created")

// AppendMark appends the mark of a lost record to dst. Version 1 has no marks.
func AppendMark(dst []byte, h Header, sum Sum) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(h.Cookie))
	dst = binary.BigEndian.AppendUint64(dst, uint64(h.Key))
	for _, field := range [...]uint32{uint32(h.Size), lostMagic, uint32(sum)} {
		dst = binary.BigEndian.AppendUint32(dst, field)
	}
	return dst
}

// IsMarked reports whether b begins with a record that has the mark.
func IsMarked(version Version, b []byte) bool {
	return version != Version1 && len(b) >= HeaderSize+4 && binary.BigEndian.Uint32(b[HeaderSize:]) == lostMagic && ParseHeader(b).Size > 0
}

// markedSum returns the Sum in the mark of the record that Check has found Marked.
func (s *Scanner) markedSum(r Record) Sum {
	if b, _ := s.Bytes(r.Offset, MarkSize); len(b) == MarkSize {
		return Sum(binary.BigEndian.Uint32(b[HeaderSize+4:]))
	}
	return 0
}

// maxBadPages ends the scan of a log on a disk that fails every read.
const maxBadPages = 1024

// lenientFile reads zeros in the place of bad pages, and remembers where those are.
type lenientFile struct {
	vfs.File
	bad map[int64]bool
}

// passBadPages lets a scan go on after an unreadable page, until the returned function is called. A record in such a page is Bad.
func (s *Scanner) passBadPages() (restore func()) {
	file := s.File
	s.File = &lenientFile{file, map[int64]bool{}}
	return func() { s.File, s.Valid = file, 0 }
}

func (f *lenientFile) ReadAt(p []byte, offset int64) (int, error) {
	if len(f.bad) >= maxBadPages {
		return f.File.ReadAt(p, offset)
	}
	n, bad, err := vfs.ReadAround(f.File, p, offset)
	for _, page := range bad {
		f.bad[page] = true
	}
	return n, err
}

// isUnreadable reports whether the scan has met a bad page in a range.
func (s *Scanner) isUnreadable(from, to int64) bool {
	if f, ok := s.File.(*lenientFile); ok {
		for page := range f.bad {
			if page < to && from < page+vfs.PageBytes {
				return true
			}
		}
	}
	return false
}
