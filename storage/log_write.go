package storage

import (
	"errors"
	"fmt"

	"weed/storage/idxfile"
	"weed/storage/record"
)

// Write appends bytes of another copy's log at an offset, which must be the end of this one. The records in them are
// checked as far as they are whole. After an error, ErrCorrupt or the disk's, the bytes are not part of the log; a disk that
// fails makes the volume read-only. old says that the bytes have been on the other copy's disk for a while, so that their
// sums are record.Secondhand.
func (l *Log) Write(offset int64, b []byte, old bool) error { return l.take(offset, b, old, false) }

// Replicate is Write that also accepts records with the mark of SalvageLog.
func (l *Log) Replicate(offset int64, b []byte, old bool) error { return l.take(offset, b, old, true) }

func (l *Log) take(offset int64, b []byte, old, takesMarks bool) error {
	if offset != l.End() {
		return fmt.Errorf("append to volume %d at byte %d, which is %d long", l.v.id, offset, l.End())
	}
	at := l.end
	err := l.cut()
	if err == nil {
		write := func() error {
			return l.retryAppend(func() error {
				_, err := l.v.dat().WriteAt(b, at)
				return err
			})
		}
		if l.whole == at && onlyTombstones(b, l.v.superblock.Version) {
			err = l.v.writeTombstones(write)
		} else {
			err = write()
		}
		l.dirty.Store(true) // not before the write: a sync in between would not cover it
	}
	whole, entries := l.whole, l.Pending()
	if err == nil {
		l.end += int64(len(b))
		var marked []Damage
		if err = l.parse(b, at, old, &marked); err == nil && len(marked) > 0 && !takesMarks {
			err = &CorruptError{Path: l.v.dat().Name(), Offset: marked[0].Offset, Reason: marked[0].Reason}
		} else if err == nil {
			err = l.v.noteMarks(marked)
		}
	}
	if err == nil {
		return nil
	}
	l.end, l.whole, l.running = at, whole, record.Running{}
	l.pending.keep(entries)
	err = fmt.Errorf("append to volume %d: %w", l.v.id, record.DiskError(err))
	if !errors.Is(err, ErrCorrupt) {
		l.diskFailed(err)
	}
	l.takeBack()
	return err
}

// onlyTombstones reports whether the records in b, which begins with one, have no body.
func onlyTombstones(b []byte, version Version) bool {
	length := int(record.LengthOf(version, 0))
	for ; len(b) >= length; b = b[length:] {
		if record.ParseHeader(b).Size != 0 {
			return false
		}
	}
	return len(b) == 0
}

// aroundBytes is the window for the header and the attributes of a record.
const aroundBytes = 4 << 10

// parse notes the records that are whole now; b are the file's bytes from at on, and old is that of Write. It adds the
// lost records to marked.
func (l *Log) parse(b []byte, at int64, old bool, marked *[]Damage) error {
	version := l.v.superblock.Version
	inMemory := record.ScannerOver(l.v.dat(), version, b, at)
	l.running.Add(b, at)
	for l.end-l.whole >= record.HeaderSize {
		s := &inMemory
		if l.whole < at { // the record came in more than one piece
			window := record.Scratch.Get().(*[]byte)
			defer record.Scratch.Put(window) // only the first record can be such
			s = &record.Scanner{File: l.v.dat(), Version: version, End: l.end, Window: *window, Running: l.running}
			if l.running.Begun() { // only what lies around the data is read
				s.Window = s.Window[:aroundBytes]
			}
		}
		r, verdict, err := s.Check(l.whole)
		switch {
		case err != nil:
			return err
		case verdict == record.Bad || !r.Plausible(version, MaxVolumeSizeBytes-l.whole):
			return &CorruptError{Path: l.v.dat().Name(), Offset: l.whole, Reason: "another copy sent an invalid needle"}
		case verdict == record.Incomplete:
			if l.whole >= at {
				l.running = record.BeginRunning(version, b[l.whole-at:], l.whole)
			}
			return l.checkFront(&r)
		case verdict == record.Marked:
			*marked = append(*marked, markedAt(r))
		case r.Size > 0:
			l.v.NoteExpiry(&s.Needle)
		}
		l.running = record.Running{}
		e := idxfile.EntryOf(r.Header, l.whole, s.Sum(r))
		if old {
			e.Sum |= record.Secondhand
		}
		l.lastNs = max(l.lastNs, r.AppendAtNs)
		l.whole += r.Length
		l.pending.addOne(e, l.whole)
	}
	return nil
}

// checkFront checks a record of which more is to come: one with sizes that do not fit each other would be waited for
// in vain.
func (l *Log) checkFront(r *record.Record) error {
	var b [record.HeaderSize + 4]byte
	if l.v.superblock.Version == Version1 || r.Size == 0 || l.end-r.Offset < int64(len(b)) {
		return nil
	}
	if err := record.ReadFull(l.v.dat(), b[:], r.Offset); err != nil || record.IsMarked(l.v.superblock.Version, b[:]) {
		return err
	}
	dataSize, err := record.SplitBody(b[record.HeaderSize:], int64(r.Size))
	if err != nil || int64(r.Size)-4-dataSize > record.MaxAttributesLength {
		return &CorruptError{Path: l.v.dat().Name(), Offset: r.Offset, Reason: "another copy sent a needle with inconsistent sizes"}
	}
	return nil
}
