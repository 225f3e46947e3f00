package upkeep

import (
	"cmp"
	"slices"

	"weed/storage"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// Sums are those of records, by their offsets in units of record.Alignment.
type Sums map[uint32]record.Sum

// Rows returns a page of the index file with its sums, from the row of a number on. It is empty if the volume keeps none.
func (k *Keeper) Rows(first int64) ([]idxfile.Row, error) {
	s, err := k.Snapshot()
	if err != nil || !s.Chained {
		return nil, err
	}
	rows := s.Read(first)
	page := rows.Page()
	return page, cmp.Or(s.Stale(), rows.Err)
}

// sums is the part of a scrub that goes through the index file beside the log.
type sums struct {
	rows    *idxfile.Reader
	page    []idxfile.Row // those that were not passed yet
	others  []Sums        // about that page
	theirs  []record.Sum  // about one record
	changed []idxfile.Row // that the files are to get
	entries int           // that were mended
}

// rowAt returns the row of the record at an offset, nil if there is none.
func (s *scrub) rowAt(at int64) *idxfile.Row {
	for ; s.from.Chained; s.page = s.page[1:] {
		if len(s.page) == 0 {
			if s.page = s.rows.Page(); len(s.page) > 0 && s.Others != nil {
				s.others = s.Others(s.page[0].Number)
			}
		}
		if len(s.page) == 0 || s.page[0].At() > at {
			break
		}
		if s.page[0].At() == at {
			return &s.page[0]
		}
	}
	return nil
}

// checkSum compares a good record with its sum. If it has that, the index file is brought up to it.
func (s *scrub) checkSum(r record.Record) (*storage.Damage, error) {
	row, here := s.rowAt(r.Offset), s.scanner.Sum(r)
	if row == nil || here == 0 {
		return nil, nil
	}
	if row.Sum.CRC() != here && s.v.ColumnState() != nil { // Overwrite may have changed the row since its page was read
		if now, known := s.v.RowAt(r.Offset); known && now.Sum.CRC() == here {
			*row = now
		}
	}
	s.theirs = s.theirs[:0]
	for _, other := range s.others {
		s.theirs = append(s.theirs, other[row.Offset])
	}
	length := min(row.End(s.from.Super.Version), s.End) - r.Offset
	want, disputed := judge(here, row.Sum, s.theirs)
	switch {
	case want == 0 && row.Matches(r.Header):
		want = here | record.Secondhand
	case want == idxfile.Suspect: // no record has this sum, so none of another copy replaces one that may be right
		return &storage.Damage{Offset: r.Offset, Length: length, Sum: want,
			Reason: "one of up to 64 needles here is not what was written, and no other copy shows which"}, nil
	case want.CRC() != here:
		return &storage.Damage{Offset: r.Offset, Length: length, Sum: want.CRC(),
			Reason: "the header, attributes or time of the needle are not what was written"}, nil
	case disputed:
		return &storage.Damage{Offset: r.Offset, Length: r.Length, Sum: here,
			Reason: "the copies differ in header, attributes or time of the needle, and it is unknown which copy is right"}, nil
	}
	row.SetSum(want)
	if !row.Matches(r.Header) {
		return nil, s.correctIndex(row, r)
	}
	return nil, s.keep(row)
}

// judge returns the sum that a record should have, of those that this copy and others keep; here is that of its bytes. disputed says
// that another copy has a different sum that is just as good.
func judge(here, mine record.Sum, theirs []record.Sum) (want record.Sum, disputed bool) {
	want = mine
	for _, sum := range theirs {
		if rank(sum) > rank(want) {
			want = sum
		}
	}
	for i, rival := range theirs {
		if rank(rival) < rank(want) || rival.CRC() == want.CRC() {
			continue
		}
		// A rival needs a second witness: a further copy, or the bytes here.
		if rival.CRC() == here || slices.Contains(theirs[i+1:], rival) {
			return rival, false
		}
		disputed = !slices.Contains(theirs, want)
	}
	return want, disputed
}

// How good a sum is.
const (
	unknown = iota
	secondhand
	firsthand
)

func rank(sum record.Sum) int {
	switch {
	case sum.CRC() == 0:
		return unknown
	case sum&record.Secondhand != 0:
		return secondhand
	}
	return firsthand
}

// mended forgets a sum that may have been computed from the damage.
func (s *scrub) mended(d *storage.Damage) {
	if row := s.rowAt(d.Offset); row != nil && d.Sum == 0 && rank(row.Sum) == secondhand {
		row.SetSum(0)
	}
}

// keep has the files brought up to a row, together with others.
func (s *scrub) keep(row *idxfile.Row) error {
	if row.State >= idxfile.Mended {
		s.entries++
	}
	if row.State != idxfile.Sealed {
		s.changed = append(s.changed, *row)
	}
	if len(s.changed) < idxfile.PageRows {
		return nil
	}
	return s.exclusive(s.rewrite)
}

func (s *scrub) rewrite(l *storage.Log) error {
	rows := s.changed
	s.changed = rows[:0]
	return l.Rewrite(s.from, rows)
}

// correctIndex gives the index the key of a header that is known to be right. It has learned another one if a bit had
// flipped when recovery read that header.
func (s *scrub) correctIndex(row *idxfile.Row, r record.Record) error {
	s.v.Config().Logger.Warn("an entry of the index was built from a damaged header, and is corrected", "volume", s.v.ID(),
		"offset", r.Offset, "key", r.Key, "was", row.Key)
	row.Entry, row.State = idxfile.EntryOf(r.Header, r.Offset, row.Sum), idxfile.Mended
	s.changed, s.entries = append(s.changed, *row), s.entries+1
	defer s.pull(r.Offset)
	return s.exclusive(func(l *storage.Log) error {
		// While the index file is behind, the index can't be made from it. Then the file keeps the wrong key, too, for the
		// next scrub to find.
		if err := l.Snapshot().Behind; err != nil {
			return err
		}
		if err := s.rewrite(l); err != nil {
			return err
		}
		err := l.Reindex()
		s.from = l.Snapshot()
		return err
	})
}
