package storage

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"weed/internal/blob"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// After a power cut the index file lacks the last writes. Damage among those writes leaves a gap, of which the index file can't say what
// it held. If the headers are gone too, the writes are unknown: any blob may have been created, replaced or deleted there.

// A gap is one damaged record with a header, or a stretch of unknown writes.
type gap struct {
	from, to int64         // in the file
	header   record.Header // zero for unknown writes
}

func (g gap) isUnknown() bool { return g.header == record.Header{} }

// fillerSize returns the size of the shortest record that covers the gap. It has space for a mark.
func (g gap) fillerSize(version Version) int64 {
	shortest := record.LengthOf(version, 0)
	length := max((g.to-g.from+record.Alignment-1)/record.Alignment*record.Alignment, shortest)
	return length - shortest + 1
}

// isFillable reports whether one record can take the place of the gap, in a log of a length. The last record may extend the log.
func (g gap) isFillable(version Version, logEnd int64) bool {
	size := g.fillerSize(version)
	return version != Version1 && size <= math.MaxInt32 && (g.to == logEnd || g.from+record.LengthOf(version, Size(size)) == g.to)
}

// gapFinder follows the scan of a log.
type gapFinder struct {
	next    int64 // where the next record should begin
	gaps    []gap
	unknown bool // some of them are
}

func (f *gapFinder) reach(offset int64) {
	if offset > f.next {
		f.gaps, f.unknown = append(f.gaps, gap{from: f.next, to: offset}), true
	}
}

func (f *gapFinder) pass(r record.Record, good bool) {
	f.reach(r.Offset)
	if f.next = r.Offset + r.Length; !good {
		f.gaps = append(f.gaps, gap{r.Offset, f.next, r.Header})
	}
}

// HasGaps reports whether the log was opened with damage that its index file does not cover. The volume is read-only then.
func (v *Volume) HasGaps() bool { return len(v.gaps()) > 0 }

// gaps leaves out the gaps of a log that has lost its end, which has its own rules.
func (v *Volume) gaps() []gap {
	if v.LostEnd() {
		return nil
	}
	return v.content.Load().gaps
}

// FirstUnknownWrite returns where in the file the unknown writes begin, if the log has any.
func (v *Volume) FirstUnknownWrite() (offset int64, ok bool) {
	gaps := v.gaps()
	if i := slices.IndexFunc(gaps, gap.isUnknown); i >= 0 {
		return gaps[i].from, true
	}
	return 0, false
}

// markGaps replaces the gaps that the read overlaps.
func (s *salvage) markGaps(gaps []gap) error {
	version := s.v.superblock.Version
	for _, g := range gaps {
		switch from, to := max(g.from-s.at, 0), min(g.to-s.at, int64(len(s.p))); {
		case from >= to:
		case !g.isUnknown():
			if err := s.check(idxfile.Row{Entry: idxfile.EntryOf(g.header, g.from, 0)}); err != nil {
				return err
			}
		case g.isFillable(version, s.v.SizeBytes()):
			clear(s.p[from:to]) // with zeros for only the bad pages, a part of a record might pass for a whole record
			s.replace(record.AppendGapMark(nil, Size(g.fillerSize(version))), g.from)
			s.account(g.from, g.to)
			s.found = append(s.found, Damage{Offset: g.from, Length: g.to - g.from, Reason: "the writes here are unknown"})
		}
	}
	return nil
}

// AcceptGaps has the move turn each gap into a lost record, so that the new files open writable. Unknown writes become a lost blob under
// a key that is not in use. The caller deletes the lost blobs. It must come before the first Copy.
func (m *Move) AcceptGaps() error {
	v := m.v
	*m.gaps = v.gaps()
	if v.HollowBelow() > 0 || slices.ContainsFunc(*m.gaps, func(g gap) bool { return g.isUnknown() && !g.isFillable(v.superblock.Version, v.SizeBytes()) }) {
		return fmt.Errorf("%w: this damage can't be given up: volume.export saves the intact blobs", ErrReadOnly)
	}
	return nil
}

// fillGaps replaces the marks of unknown writes in the new log.
func (m *Move) fillGaps() error {
	write := func(b []byte, at int64) error {
		if coded, ok := m.content.dat.(*codedFile); ok {
			at = coded.place(at)
		}
		return m.copy(".dat", at, at+int64(len(b)), atOnce, func(p []byte, _ int64) error {
			copy(p, b)
			return nil
		})
	}
	version := m.v.superblock.Version
	for _, g := range *m.gaps {
		if !g.isUnknown() {
			continue
		}
		h := record.Header{Cookie: record.UnknownCookie, Key: m.v.unusedKey(), Size: Size(g.fillerSize(version))}
		beyondEnd := make([]byte, g.from+record.LengthOf(version, h.Size)-g.to) // a torn log may end anywhere
		if err := errors.Join(write(beyondEnd, g.to), write(record.AppendMark(nil, h, 0), g.from)); err != nil {
			return err
		}
	}
	return nil
}

// unusedKey is nearly always 0, which the masters never assign.
func (v *Volume) unusedKey() (key blob.Key) {
	for ; ; key++ {
		if _, live := v.OffsetOf(key); !live {
			return key
		}
	}
}
