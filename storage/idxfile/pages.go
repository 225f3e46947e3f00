package idxfile

import (
	"slices"
	"sort"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// This file finds rows by their offsets, and gets both files past bad sectors.

const entriesPerPage = vfs.PageBytes / EntrySize

// entryNear returns the entry of a row. For a row in a bad page it returns the last readable entry before it. The number is -1 for none.
func (f *File) entryNear(row int64) (_ Entry, number int64) {
	var b [EntrySize]byte
	for ; row >= 0; row -= row%entriesPerPage + 1 {
		if err := record.ReadFull(f.Idx, b[:], row*EntrySize); !vfs.IsUnreadable(err) {
			return Parse(b[:]), row
		}
	}
	return Entry{}, -1
}

// readBefore returns a Reader that begins before a row. A damaged entry can only be rebuilt from the end of the record before it.
func (f *File) readBefore(row int64) *Reader {
	_, first := f.entryNear(row - 1)
	return f.Read(max(first, 0))
}

// Between calls each, in order, for the entries of the records that overlap a range of the log, until each fails. It leaves out an entry
// that has no seal, or that does not follow the record before it.
func (f File) Between(from, to int64, each func(Row) error) error {
	f.SumName = ""
	after := sort.Search(int(f.Length/EntrySize), func(i int) bool {
		e, _ := f.entryNear(int64(i))
		return e.At() > from
	})
	rows := f.readBefore(int64(after) - 1)
	for at := f.Super.Length(); rows.Next() && rows.Row.At() < to; at = rows.logEnd {
		if rows.Row.At() == at && rows.Row.State != Unsealed && rows.logEnd > from {
			if err := each(rows.Row); err != nil {
				return err
			}
		}
	}
	return rows.Err
}

// isInBadPage reports whether the next row could not be read.
func (r *Reader) isInBadPage() bool { return slices.Contains(r.bad, vfs.PageOf(r.next*EntrySize)) }

// restorePage rebuilds the page of `.idx` with a row from the log, and writes it whole.
func (w *Writer) restorePage(row int64) error {
	first := row - row%entriesPerPage
	rows, page := w.readBefore(first), make([]byte, 0, vfs.PageBytes)
	for len(page) < vfs.PageBytes && rows.Next() {
		if rows.Row.Number >= first {
			page = rows.Row.AppendTo(page)
		}
	}
	if rows.Err != nil {
		return rows.Err
	}
	w.Dirty = true
	return vfs.WritePages(w.Idx, page, first*EntrySize)
}

// writeSeals writes rows of `.crc`. The other rows of a bad page become unknown, until a scrub computes them again.
func writeSeals(f vfs.File, seals []byte, at int64) error {
	_, err := f.WriteAt(seals, at)
	if !vfs.IsUnreadable(err) {
		return err
	}
	size, err := f.Size()
	if err != nil {
		return err
	}
	from, end := vfs.PageOf(at), at+int64(len(seals))
	pages := make([]byte, max(end, min(vfs.PageOf(end-1)+vfs.PageBytes, size))-from)
	_, _, _ = vfs.ReadAround(f, pages, from)
	copy(pages[at-from:], seals)
	return vfs.WritePages(f, pages, from)
}
