package storage

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"weed/internal/disk/vfs"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// A log with damage is still copied. The index file knows the key and the length of each record, so a damaged record is handed out with
// the mark of a lost record, and a damaged tombstone is built again. The log itself is not changed, because its disk may read it later.

// LostCookie goes into a tombstone whose cookie is unknown. Recovery would take a cookie of 0 for a torn header.
const LostCookie = 1

// SalvageLog is ReadLog for a new copy. It returns the damaged records that it has replaced.
func (v *Volume) SalvageLog(offset int64, p []byte, of Origin) ([]Damage, error) {
	c, at, err := v.locate(offset, of)
	if err != nil {
		return nil, err
	}
	return v.salvage(c, p, at)
}

// SalvageFile is SalvageLog at an offset of the file, for a backup. It also marks the gaps of the log, which a new copy would refuse.
func (v *Volume) SalvageFile(offset int64, p []byte) ([]Damage, error) {
	c := v.content.Load()
	return v.salvageFrom(c, c.dat, v.gaps(), p, offset)
}

func (v *Volume) salvage(c *content, p []byte, at int64) ([]Damage, error) {
	return v.salvageFrom(c, c.dat, nil, p, at)
}

// salvageFrom reads dat in the place of the log's own file, and marks some gaps.
func (v *Volume) salvageFrom(c *content, dat vfs.File, gaps []gap, p []byte, at int64) ([]Damage, error) {
	s := salvage{v: v, dat: dat, p: p, at: at}
	if end := at + int64(len(p)); at >= 0 && end <= SuperblockSize { // the memory has all of it
		copy(p, v.superblockOf(c).AppendBinary(nil)[at:])
		return nil, nil
	}
	if err := s.read(); err != nil {
		return nil, v.closedError(err)
	}
	from, end := max(at, v.superblock.Length(), shardedEnd(c.dat)), at+int64(len(p))
	if at < v.superblock.Length() {
		head := headOf(v.superblockOf(c), v.ColumnState())
		s.replace(head, 0)
		s.account(0, int64(len(head)))
	}
	// The holes of a hollow log are no damage. A compaction is about to replace that log.
	if from < end && v.superblock.Version != Version1 && v.HollowBelow() == 0 {
		if err := v.rowsBetween(c, from, end, s.check); err != nil && !vfs.IsUnreadable(err) { // intact records need no index file
			return nil, v.closedError(err)
		}
		if err := s.markGaps(gaps); err != nil {
			return nil, v.closedError(err)
		}
	}
	if s.invented > 0 {
		return nil, &CorruptError{Path: c.dat.Name(), Offset: s.bad[0], Reason: "a sector can't be read, and the index does not say what it held"}
	}
	return s.found, nil
}

// rowsBetween is idxfile.File.Between for a reader that can't borrow the log. It does not know the records of the last moments.
func (v *Volume) rowsBetween(c *content, from, to int64, each func(idxfile.Row) error) (err error) {
	rows := *v.rows.Load()
	if rows.Dat != c.dat {
		return fmt.Errorf("volume %d: %w", v.id, ErrCompacted)
	}
	if rows.Length, err = rows.Idx.Size(); err != nil || len(c.beyond) > 0 {
		return err
	}
	return rows.Between(from, to, each)
}

// RowAt returns what the index file says of the record that begins at an offset.
func (v *Volume) RowAt(offset int64) (row idxfile.Row, ok bool) {
	_ = v.rowsBetween(v.content.Load(), offset, offset+1, func(r idxfile.Row) error { // after an error nothing is known
		row, ok = r, r.At() == offset
		return nil
	})
	return row, ok
}

// salvage is one read.
type salvage struct {
	v   *Volume
	dat vfs.File
	p   []byte
	at  int64

	bad      []int64 // the pages of p that could not be read
	invented int64   // bytes of them that are not accounted for
	found    []Damage
}

func (s *salvage) read() error {
	err := record.ReadFull(s.dat, s.p, s.at)
	if !vfs.IsUnreadable(err) || !s.v.diskWorks() {
		return err
	}
	n, bad, again := vfs.ReadAround(s.dat, s.p, s.at)
	if n < len(s.p) || !s.v.diskWorks() {
		return errors.Join(err, again)
	}
	s.bad = bad
	s.invented = s.unreadableIn(s.at, s.at+int64(n))
	return nil
}

// diskWorks reports whether the disk reads another file now. A loose cable must not turn intact records into lost ones.
func (v *Volume) diskWorks() bool {
	return slices.ContainsFunc([]string{".meta", ".idx"}, func(extension string) bool {
		f, err := v.fs.OpenFile(v.base+extension, os.O_RDONLY, 0)
		if err != nil {
			return false
		}
		defer f.Close()
		// Only `.meta` is sure to leave the page cache. So `.idx` speaks for the disk only if a probe has seen the disk work.
		vfs.Uncache(f, 0, 0)
		return record.ReadFull(f, make([]byte, 1), 0) == nil && (extension == ".meta" || len(vfs.BadPagesOf(onDisk(v.dat()))) > 0)
	})
}

// unreadableIn counts the bytes of p in a range that could not be read.
func (s *salvage) unreadableIn(from, to int64) (n int64) {
	for _, page := range s.bad {
		n += max(min(to, page+vfs.PageBytes, s.at+int64(len(s.p)))-max(from, page, s.at), 0)
	}
	return n
}

// account notes that the unreadable bytes of a range can't pass for data any more.
func (s *salvage) account(from, to int64) { s.invented -= s.unreadableIn(from, to) }

// replace lays bytes that belong at an offset of the file over p.
func (s *salvage) replace(b []byte, at int64) {
	if skip := s.at - at; skip < int64(len(b)) {
		copy(s.p[max(-skip, 0):], b[max(skip, 0):])
	}
}

// check replaces a record that is damaged.
func (s *salvage) check(row idxfile.Row) error {
	version := s.v.superblock.Version
	from, to := row.At(), row.End(version)
	if s.unreadableIn(from, to) == 0 {
		if row.Size > 0 && from+record.MarkSize <= s.at {
			return nil // the read of its first bytes has decided
		}
		if intact, err := s.isIntact(row.Entry); intact || err != nil {
			return err
		}
	}
	if row.Size > 0 {
		s.replace(s.markOf(row.Entry), from)
	} else {
		s.replace(record.AppendBare(nil, version, row.Key, LostCookie, uint64(s.v.cfg.Now().UnixNano()), true), from)
	}
	s.account(from, to)
	s.found = append(s.found, Damage{Offset: from, Length: to - from, Reason: "the record could not be copied"})
	return nil
}

func (s *salvage) isIntact(e idxfile.Entry) (bool, error) {
	version := s.v.superblock.Version
	scanner := record.ScannerOver(s.dat, version, s.p, s.at)
	if end := e.End(version); e.At() < s.at || end > scanner.End {
		window := record.Scratch.Get().(*[]byte)
		defer record.Scratch.Put(window)
		scanner = record.Scanner{File: s.dat, Version: version, End: end, Window: *window}
	}
	r, verdict, err := scanner.Check(e.At())
	if vfs.IsUnreadable(err) && s.v.diskWorks() {
		return false, nil
	}
	return verdict == record.Good && e.Matches(r.Header), err
}

// markOf keeps the cookie of a record, unless the damage may have changed it.
func (s *salvage) markOf(e idxfile.Entry) []byte {
	h, sum := record.ReadSum(s.dat, s.v.superblock.Version, e.At())
	if !e.Matches(h) || sum != 0 && e.Sum.CRC() != 0 && sum != e.Sum.CRC() {
		h = record.Header{Cookie: record.UnknownCookie, Key: e.Key, Size: Size(e.Size)}
	}
	return record.AppendMark(nil, h, e.Sum)
}

// HasMarks reports whether the log may have records that are marked as lost.
func (v *Volume) HasMarks() bool { return v.marked.Load() }

func markedAt(r record.Record) Damage {
	return Damage{Offset: r.Offset, Length: r.Length, Reason: record.ErrMarked.Error()}
}

// noteMarks comes before marks become durable. Earlier releases would answer 404 for such blobs, so `.meta` has to keep them out.
func (v *Volume) noteMarks(marked []Damage) error {
	if len(marked) == 0 {
		return nil
	}
	v.content.Load().noteDamage(marked...)
	last := marked[len(marked)-1]
	return v.changeMeta(func(m *meta) bool {
		m.Marked = max(m.Marked, last.Offset+last.Length)
		return true
	})
}

// ForgetMarks follows a scrub that has found a snapshot intact up to an offset.
func (l *Log) ForgetMarks(of *Snapshot, end int64) error {
	return l.v.changeMeta(func(m *meta) bool {
		gone := of.Stale() == nil && m.Marked > 0 && m.Marked <= end
		m.Marked = 0
		return gone
	})
}

// retryAppend runs a write at the end of the log. Nothing can be appended to a bad page, not even the tombstones of its blobs. So that page
// is then written whole, with its records marked as lost. The other copies repair them afterwards.
func (l *Log) retryAppend(write func() error) error {
	err := l.v.keepVerified(write)
	if err == nil || !vfs.IsUnreadable(err) || l.end%vfs.PageBytes == 0 || !vfs.IsBadPage(l.v.dat(), l.end) {
		return err
	}
	if failed := l.rewriteLastPage(); failed != nil {
		return fmt.Errorf("%w; the last page stays bad: %v", err, failed) // not wrapped: the disk has failed, and not the bytes
	}
	return write()
}

func (l *Log) rewriteLastPage() error {
	l.Flush(true)
	v, c, at := l.v, l.v.content.Load(), vfs.PageOf(l.end)
	page := make([]byte, l.end-at)
	marked, err := v.salvage(c, page, at)
	if err == nil {
		err = v.noteMarks(marked)
	}
	if err == nil && len(marked) > 0 && marked[0].Offset < at { // the mark of the first record is in an earlier page
		mark := make([]byte, min(record.MarkSize, at-marked[0].Offset))
		if _, err = v.salvage(c, mark, marked[0].Offset); err == nil {
			_, err = c.dat.WriteAt(mark, marked[0].Offset)
		}
	}
	if err == nil {
		err = vfs.WritePages(c.dat, page, at)
		l.dirty.Store(true)
	}
	if err = errors.Join(err, l.Sync()); err != nil {
		return err
	}
	v.cfg.Logger.Error("the last page of a log could not be read: its records are marked as lost", "volume", v.id, "records", len(marked))
	vfs.Uncache(c.dat, at, 0)
	return record.ReadFull(c.dat, page, at) // a sector that stays bad must not get new records
}
