package upkeep

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// ErrUnfit: what another copy holds can't be the record that belongs into this log, or is damaged itself.
var ErrUnfit = errors.New("the bytes of the other copy do not fit")

// Source reads bytes of another copy of a log, which has the same bytes at the same offsets: all of p, from offset on.
type Source func(p []byte, offset int64) error

// Mended is what Mend has done.
type Mended struct {
	Offset, Length int64 // of the record, in bytes
	Changed        int64 // bytes that were written
}

// pieceSize is how much of a record is fetched at once.
const pieceSize = 1 << 20

// ErrNotKept says that a record is still bad after it was written. Only new files help then.
var ErrNotKept = errors.New("the disk does not keep what is written")

// Mend replaces the record where a damage begins by that of another copy, durably; all below end is committed. What the other
// copy has is believed if its checksum is right, it fits the rest of the log, and it has the damage's Sum or, without one, fits the
// index. A crash meanwhile leaves blocks of the old bytes and of the new ones, which the checksums show again. Two calls at once for
// one record do the same.
//
// A record that is damaged in both copies is put together from their intact parts, if its checksums confirm the result.
//
// Errors: ErrUnfit, those of from, ErrClosed, ErrCompacted when the log is replaced or cut meanwhile, ErrNotKept, or the disk's.
func (k *Keeper) Mend(d storage.Damage, end int64, from Source) (_ Mended, err error) {
	m := mending{Keeper: k, offset: d.Offset, end: end, from: from}
	if m.log, err = k.Snapshot(); err == nil {
		err = m.choose(d.Sum)
	}
	if err == nil {
		err = m.replace()
	}
	return Mended{Offset: m.offset, Length: m.length, Changed: m.changed}, k.failed(fmt.Sprintf("repair byte %d of", m.offset), err)
}

// mending is one call of Mend.
type mending struct {
	*Keeper
	log         *storage.Snapshot // that the offset is meant for
	offset, end int64
	length      int64
	other       *pieces
	changed     int64
	from        Source
	row         idxfile.Row // of the record; zero if the index file does not know it
}

// choose finds the right bytes of the record.
func (m *mending) choose(want record.Sum) error {
	row, known := m.v.RowAt(m.offset)
	if known {
		m.row = row
	}
	sum := cmp.Or(want, m.row.Sum.CRC())
	if m.row.Size < 0 && rank(m.row.Sum) == firsthand {
		want = sum // a tombstone has no other checksum, and the other copy may have built it again
	}
	err := m.verify(want, m.from)
	switch {
	case !errors.Is(err, ErrUnfit) && !isDamage(err):
		return err
	case known && sum != 0 && row.End(m.log.Super.Version) <= m.end:
		return m.verifyBlend(sum, m.from)
	case isDamage(err):
		return fmt.Errorf("%w: %w", ErrUnfit, err)
	}
	return err
}

// verify finds out whether the other copy's record is to be believed.
func (m *mending) verify(want record.Sum, from Source) error {
	if m.offset < m.log.Super.Length() || m.offset%record.Alignment != 0 || m.offset+record.HeaderSize > m.end || m.end > m.log.End {
		return fmt.Errorf("no record begins there: %w", ErrUnfit)
	}
	var head [record.HeaderSize]byte
	if err := from(head[:], m.offset); err != nil {
		return err
	}
	h, version := record.ParseHeader(head[:]), m.log.Super.Version
	if !h.Plausible(version, m.end-m.offset) {
		return ErrUnfit
	}
	m.length = record.LengthOf(version, h.Size)
	m.other = newPieces(m.log.Dat.Name(), from, m.offset, m.length)
	scanner := &record.Scanner{File: m.other, Version: version, End: m.offset + m.length, Window: make([]byte, min(m.length, record.WindowSize))}
	r, verdict, err := scanner.Check(m.offset)
	if verdict != record.Good || r.Header != h || want != 0 && scanner.Sum(r) != want || want == 0 && !m.fitsIndex(h) {
		return cmp.Or(err, ErrUnfit)
	}
	if m.row.Offset != 0 && m.row.Matches(h) {
		return nil // the next record may be damaged in both copies
	}
	return m.fitsNext(from)
}

// fitsIndex reports whether the index agrees that there is this record, if it knows of a live one.
func (m *mending) fitsIndex(h record.Header) bool {
	first := uint64(m.offset / record.Alignment)
	for key, live := range m.log.Index.ByOffset(first, first+uint64(m.length/record.Alignment)) {
		if uint64(live.Offset) != first || key != h.Key || record.Size(live.Size) != h.Size {
			return false
		}
	}
	return true
}

// fitsNext checks that the next record begins where this one ends: here, or where that is damaged, too, there.
func (m *mending) fitsNext(from Source) error {
	at := m.offset + m.length
	if at == m.end {
		return nil
	}
	if at+record.HeaderSize+4 > m.end {
		return ErrUnfit
	}
	var b [record.HeaderSize + 4]byte
	if err := record.ReadFull(m.log.Dat, b[:], at); err == nil && m.beginsRecord(b[:], at) {
		return nil
	}
	if err := from(b[:], at); err != nil {
		return err
	}
	if !m.beginsRecord(b[:], at) {
		return ErrUnfit
	}
	return nil
}

// beginsRecord reports whether b may be the beginning of the record at an offset.
func (m *mending) beginsRecord(b []byte, at int64) bool {
	h := record.ParseHeader(b)
	if !h.Plausible(m.log.Super.Version, m.end-at) {
		return false
	}
	if h.Size == 0 || m.log.Super.Version == storage.Version1 {
		return true
	}
	_, err := record.SplitBody(b[record.HeaderSize:], int64(h.Size))
	return err == nil
}

// replace writes the blocks that differ, and looks whether they have arrived.
func (m *mending) replace() error {
	here := make([]byte, pieceSize)
	for i := range m.other.sums {
		there, err := m.other.piece(i)
		if err != nil {
			return err
		}
		at := m.offset + int64(i)*pieceSize
		b := here[:len(there)]
		_, bad, err := vfs.ReadAround(m.log.Dat, b, at)
		for err == nil && len(there) > 0 {
			n := min(int(vfs.PageBytes-at%vfs.PageBytes), len(there))
			if slices.Contains(bad, vfs.PageOf(at)) {
				err = m.writePage(there[:n], at)
			} else if !bytes.Equal(b[:n], there[:n]) {
				err = m.write(there[:n], at)
			}
			at, b, there = at+int64(n), b[n:], there[n:]
		}
		if err != nil {
			return err
		}
	}
	if m.changed == 0 {
		return nil
	}
	if err := m.v.Sync(); err != nil {
		return err
	}
	vfs.Uncache(m.log.Dat, vfs.PageOf(m.offset), m.length+2*vfs.PageBytes)
	_, verdict, err := record.NewScanner(m.log.Dat, m.log.Super.Version, m.offset+m.length).Check(m.offset)
	if verdict != record.Good && (err == nil || isDamage(err)) {
		return errors.Join(ErrNotKept, &storage.CorruptError{Path: m.log.Dat.Name(), Offset: m.offset, Reason: "the record is still bad"})
	}
	return err
}

// writePage writes a part of the record into a page that can't be read. The system takes only the whole page then. The rest of the page
// comes from the other copy, too. It belongs to other records, which have their own checksums.
func (m *mending) writePage(part []byte, at int64) error {
	first := vfs.PageOf(at)
	if coding, coded := m.v.Coding(); coded && first < coding.Code().End() {
		return ErrNotKept // the page begins in the head
	}
	page := make([]byte, min(vfs.PageBytes, m.log.End-first))
	if len(part) < len(page) {
		if err := m.from(page, first); err != nil {
			return err
		}
	}
	if copy(page[at-first:], part); first == 0 { // the other copy may have another replication
		if _, err := m.v.SalvageFile(0, page[:storage.SuperblockSize]); err != nil {
			return err
		}
	}
	err := m.write(page, first)
	if vfs.IsUnreadable(err) { // the file system may have larger blocks
		return errors.Join(ErrNotKept, err)
	}
	return err
}

// write changes bytes of the log that the offset is meant for, not of one that was replaced or cut meanwhile.
func (m *mending) write(b []byte, at int64) error {
	m.changed += int64(len(b))
	return m.exclusive(func(l *storage.Log) error { return l.Patch(m.log, b, at) })
}
