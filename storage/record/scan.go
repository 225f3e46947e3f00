package record

import (
	"errors"
	"fmt"
	"io"
	"math"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// WindowSize is how much of a log is read at once while scanning.
const WindowSize = 1 << 20

// SectorSize is the unit in which a disk persists: after a power cut a sector is there or it is not.
const SectorSize = 512

// BatchMask selects the bits of a needle's timestamp that number it within its commit.
const BatchMask = 1<<12 - 1

// BatchNumber is what the i-th needle of a commit, i < 2048, has in the bits of BatchMask: odd, so that the last byte of a
// timestamp is never zero. Where it lies in a sector that was never written, that shows.
func BatchNumber(i int) uint64 { return uint64(2*i + 1) }

// beginsBatch tells whether a needle may be the first of its commit.
func beginsBatch(appendAtNs uint64) bool { return appendAtNs&BatchMask <= BatchNumber(0) }

// Record is one record met by a scan.
type Record struct {
	Header
	Offset     int64
	Length     int64 // with padding
	AppendAtNs uint64
	Marked     bool // as lost; it has no time then
}

// verdict is what a scan thinks of the bytes at an offset.
type verdict int

const (
	Good       verdict = iota
	Incomplete         // it would end behind the end of the file
	Bad                // it is all there, but its checksum or its fields are wrong
	Marked             // it stands for a lost record: see AppendMark
)

// Scanner reads records from a log in order, through one window of memory.
type Scanner struct {
	File    vfs.File
	Version Version
	End     int64 // of the file
	Window  []byte
	start   int64 // file offset of buf[0]
	Valid   int   // valid bytes in buf
	Work    int64 // bytes read, and bytes of bad data whose checksum was computed

	// Needle is the record that Check has found Good last. It has no Data if it is longer than the window; DataSize is
	// the length of that. Its slices are valid until the next call.
	Needle   Needle
	DataSize int64

	// Running is used in place of the data of a record that is longer than the window, if it covers that data.
	Running Running

	// Batched says that the timestamps number the needles of a commit as ours do, from offset batchedFrom on.
	Batched     bool
	batchedFrom int64
	// Elsewhere says that other servers hold all that was acknowledged; unsynced, that what lies behind the clean
	// mark was written without syncs.
	Elsewhere, Unsynced bool
	// CookieOf returns the cookie of the needle that is live under key so far.
	CookieOf func(key blob.Key) (cookie blob.Cookie, live bool, err error)
}

// NewScanner returns a scanner of a file that has so many bytes.
func NewScanner(f vfs.File, version Version, end int64) *Scanner {
	return &Scanner{File: f, Version: version, End: end, Window: make([]byte, min(WindowSize, max(end, 1)))}
}

// ScannerOver returns a scanner of bytes that a file has from an offset on. It reads nothing for records that lie within them.
func ScannerOver(f vfs.File, version Version, b []byte, at int64) Scanner {
	return Scanner{File: f, Version: version, End: at + int64(len(b)), Window: b, start: at, Valid: len(b)}
}

// Bytes returns up to n <= WindowSize bytes at offset at; fewer only where the file ends. They are
// valid until the next call.
func (s *Scanner) Bytes(at int64, n int) ([]byte, error) {
	n = int(min(int64(n), s.End-at))
	if n <= 0 {
		return nil, nil
	}
	if at < s.start || at+int64(n) > s.start+int64(s.Valid) {
		got, err := s.File.ReadAt(s.Window[:min(int64(len(s.Window)), s.End-at)], at)
		s.start, s.Valid = at, got
		s.Work += int64(got)
		if got < n {
			if err == nil || err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, fmt.Errorf("read %s at byte %d: %w", s.File.Name(), at, err)
		}
	}
	i := int(at - s.start)
	return s.Window[i : i+n], nil
}

// Check judges the record at offset at.
func (s *Scanner) Check(at int64) (Record, verdict, error) {
	head, err := s.Bytes(at, HeaderSize)
	if err != nil {
		return Record{}, Bad, err
	}
	if len(head) < HeaderSize {
		return Record{}, Incomplete, nil
	}
	r := Record{Header: ParseHeader(head), Offset: at}
	r.Length = LengthOf(s.Version, r.Size)
	if r.Header == (Header{}) {
		return r, Bad, nil
	}
	if r.Length > s.End-at {
		return r, Incomplete, nil
	}
	if r.Size > math.MaxInt32 {
		return r, Bad, nil
	}
	if ok, err := s.decode(r); err != nil || s.isUnreadable(at, at+r.Length) {
		return r, Bad, err
	} else if !ok {
		if head, err = s.Bytes(at, MarkSize); IsMarked(s.Version, head) {
			r.Marked = true
			return r, Marked, nil
		}
		return r, Bad, err
	}
	r.AppendAtNs = s.Needle.AppendAtNs
	if s.Version == Version3 && (r.AppendAtNs == 0 || s.halfStamped(r)) {
		return r, Bad, nil // its last sector never reached the disk
	}
	if lost, err := s.lostUnseen(r); lost || err != nil {
		return r, Bad, err
	}
	return r, Good, nil
}

// halfStamped tells whether a sector begins within a record's timestamp, and nothing of the timestamp is in it.
func (s *Scanner) halfStamped(r Record) bool {
	if !s.Batched || r.Offset < s.batchedFrom {
		return false
	}
	end := r.Offset + HeaderSize + int64(r.Size) + ChecksumSize + TimestampSize
	behind := end % SectorSize // bytes of it in the sector in which it ends
	return behind > 0 && behind < TimestampSize && r.AppendAtNs<<(64-8*behind) == 0
}

// lostUnseen looks for sectors that were never written in the parts of a record that no checksum covers.
func (s *Scanner) lostUnseen(r Record) (bool, error) {
	// The header's first half alone lies in the sector before: lost, it leaves the key whole (below 2^32)
	// and the cookie zero. Nobody could have changed a live needle with another cookie.
	if r.Offset%SectorSize == SectorSize-Alignment && r.Cookie == 0 && r.Key>>32 == 0 && s.CookieOf != nil {
		if cookie, live, err := s.CookieOf(r.Key); err != nil || live && cookie != 0 {
			return true, IgnoreCorrupt(err)
		}
	}
	// Attributes hold no sector full of zeros: names and types are too short for that, pairs are JSON.
	from, to := r.Offset+HeaderSize+4+s.DataSize, r.Offset+HeaderSize+int64(r.Size)
	if s.Version == Version1 || to-from <= SectorSize {
		return false, nil
	}
	return s.hasUnwrittenSector(from, to)
}

// decode reads a record into s.Needle, and reports whether its fields and its checksum are right.
func (s *Scanner) decode(r Record) (ok bool, err error) {
	if r.Length > int64(len(s.Window)) {
		return s.decodeLarge(r)
	}
	b, err := s.Bytes(r.Offset, int(r.Length))
	if err != nil {
		return false, err
	}
	if err = Decode(&s.Needle, s.Version, b); errors.Is(err, ErrChecksum) {
		s.Work += r.Length
	}
	s.DataSize = int64(len(s.Needle.Data))
	return err == nil, nil
}

// decodeLarge is decode for a record that is longer than the window, piece by piece.
func (s *Scanner) decodeLarge(r Record) (ok bool, err error) {
	layout, err := ReadLayout(s.File, s.Version, r.Offset, r.Header)
	if err != nil {
		return false, IgnoreCorrupt(err)
	}
	crc := s.Running.crc
	if !s.Running.covers(&layout) {
		crc, err = ChecksumRange(s.File, layout.DataOffset, layout.DataLength, s.Window)
		s.Valid = 0 // the window was used as scratch
	}
	if err == nil && (r.Offset+r.Length)%vfs.PageBytes == Alignment { // the padding may be alone in its page
		err = ReadFull(s.File, make([]byte, 1), r.Offset+r.Length-1)
	}
	s.Needle, s.DataSize = layout.Needle, layout.DataLength
	if ok = err == nil && ChecksumMatches(layout.Checksum, crc); !ok {
		s.Work += layout.DataLength
	}
	return ok, err
}

// resume finds the first good record behind a bad one. Where the bad one's length is known, that is what
// comes next, or what resync finds from there on: what lies within is somebody's blob, which may hold what
// looks like needles, be it a copy of a volume, and is none of this log's.
func (s *Scanner) resume(r Record, lengthKnown bool) (Record, bool, error) {
	if !lengthKnown {
		return s.resync(r.Offset + Alignment)
	}
	at := r.Offset + r.Length
	next, v, err := s.Check(at)
	if err != nil || v == Good || v == Marked {
		return next, err == nil, err
	}
	return s.resync(at)
}

// LengthKnown tells whether the length of a record that is bad, or cut short by the end of the file, is
// beyond doubt: in versions 2 and 3 the body's size, the data's size and the attributes must agree.
func (s *Scanner) LengthKnown(r Record) (bool, error) {
	if s.Version == Version1 || r.Size == 0 || r.Size > math.MaxInt32 || s.isUnreadable(r.Offset, r.Offset+HeaderSize+4) {
		return false, nil
	}
	b, err := s.Bytes(r.Offset+HeaderSize, 4)
	if err != nil {
		return false, err
	}
	dataSize, err := SplitBody(b, int64(r.Size))
	if err != nil {
		return false, nil //nolint:nilerr // that is an answer
	}
	attributes := int64(r.Size) - 4 - dataSize
	at := r.Offset + HeaderSize + 4 + dataSize
	if attributes > MaxAttributesLength {
		return false, nil
	}
	if b, err = s.Bytes(at, int(attributes)); err != nil {
		return false, err
	}
	if s.isUnreadable(at, at+attributes) {
		return true, nil // the two sizes agree, and nothing speaks against them
	}
	length, whole := AttributesLength(b)
	return length == attributes && whole || length <= attributes && !whole && int64(len(b)) < attributes, nil
}

// ErrTooMuch ends a scan that would read the log many times over.
var ErrTooMuch = errors.New("the damage is too large to look through")

// WorkLimit bounds the work of a scan. Content that was made for it could be a candidate at every 8 bytes,
// each as long as the rest of the log.
func (s *Scanner) WorkLimit() int64 { return 64<<20 + 4*s.End }

// resync finds the first record at or behind offset at whose checksum vouches for it. A record without
// data has no checksum worth the name and is passed over.
func (s *Scanner) resync(at int64) (Record, bool, error) {
	for ; at+HeaderSize <= s.End; at += Alignment {
		b, err := s.Bytes(at, HeaderSize+4)
		if err != nil {
			return Record{}, false, err
		}
		h := ParseHeader(b)
		if h.Size == 0 || LengthOf(s.Version, h.Size) > s.End-at {
			continue
		}
		if s.Version != Version1 {
			if dataSize, err := SplitBody(b[HeaderSize:], int64(h.Size)); err != nil || dataSize == 0 {
				continue
			}
		}
		r, v, err := s.Check(at)
		if err != nil {
			return Record{}, false, err
		}
		if v == Good {
			return r, true, nil
		}
		if s.Work > s.WorkLimit() {
			return Record{}, false, ErrTooMuch
		}
	}
	return Record{}, false, nil
}
