package storage

import (
	"errors"
	"fmt"
	"math"
	"sync"

	"weed/storage/record"
)

// Write appends bytes of another copy's log at an offset, which must be the end of this one. The records in them are
// checked as far as they are whole. After an error, ErrCorrupt or the disk's, the bytes are not part of the log; a disk that
// fails makes the volume read-only. old says that the bytes have been on the other copy's disk for a while, so that what no
// checksum covers in them is to be compared with further copies.
func (l *Log) Write(offset int64, b []byte, old bool) error {
	if offset != l.End() {
		return fmt.Errorf("append to volume %d at byte %d, which is %d long", l.v.id, offset, l.End())
	}
	at := l.end
	err := l.cut()
	if err == nil {
		_, err = l.v.dat().WriteAt(b, at)
		l.dirty.Store(true) // not before the write: a sync in between would not cover it
	}
	whole, entries := l.whole, l.Pending()
	if err == nil {
		l.end += int64(len(b))
		err = l.parse(b, at, old)
	}
	if err == nil {
		return nil
	}
	l.end, l.whole = at, whole
	l.pending.keep(entries)
	err = fmt.Errorf("append to volume %d: %w", l.v.id, diskError(err))
	if !errors.Is(err, ErrCorrupt) {
		l.diskFailed(err)
	}
	l.takeBack()
	return err
}

// parse notes the records that are whole now; b are the file's bytes from at on, and old is that of Write.
func (l *Log) parse(b []byte, at int64, old bool) error {
	for l.end-l.whole >= record.HeaderSize {
		var head [record.HeaderSize]byte
		inside := l.whole >= at
		if inside {
			copy(head[:], b[l.whole-at:])
		} else if err := record.ReadFull(l.v.dat(), head[:], l.whole); err != nil {
			return err
		}
		r := record.Record{Header: record.ParseHeader(head[:]), Offset: l.whole}
		r.Length = record.LengthOf(l.v.superblock.Version, r.Size)
		if r.Header == (record.Header{}) || r.Size > math.MaxInt32 || l.whole+r.Length > MaxVolumeSizeBytes {
			return &CorruptError{Path: l.v.dat().Name(), Offset: l.whole, Reason: "what another copy has sent is no needle"}
		}
		if l.whole+r.Length > l.end {
			return l.checkFront(&r)
		}
		var err error
		if inside {
			err = l.checkRecord(&r, b[l.whole-at:][:r.Length])
		} else {
			err = l.checkOnDisk(&r)
		}
		if err != nil {
			return err
		}
		e := entryOf(r.Header, l.whole)
		e.doubt = old
		if inside {
			e.rest = record.RestSum(l.v.superblock.Version, b[l.whole-at:][:r.Length])
		} else if rest, _, err := record.ReadRest(l.v.dat(), l.v.superblock.Version, l.whole, nil); err == nil {
			e.rest = record.Known(Checksum(rest))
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
	if err := record.ReadFull(l.v.dat(), b[:], r.Offset); err != nil {
		return err
	}
	dataSize, err := record.SplitBody(b[record.HeaderSize:], int64(r.Size))
	if err != nil || int64(r.Size)-4-dataSize > record.MaxAttributesLength {
		return &CorruptError{Path: l.v.dat().Name(), Offset: r.Offset, Reason: "what another copy has sent has sizes that do not fit"}
	}
	return nil
}

// checkRecord checks a record, all of whose bytes are b, as recovery would.
func (l *Log) checkRecord(r *record.Record, b []byte) error {
	var n Needle
	if err := record.Decode(&n, l.v.superblock.Version, b); err != nil {
		return &CorruptError{Path: l.v.dat().Name(), Offset: r.Offset, Reason: err.Error()}
	}
	r.AppendAtNs = n.AppendAtNs
	if l.v.superblock.Version == Version3 && n.AppendAtNs == 0 {
		return &CorruptError{Path: l.v.dat().Name(), Offset: r.Offset, Reason: "the needle has no append time"}
	}
	return nil
}

// scanWindows are the windows of scanners that look at one record.
var scanWindows = sync.Pool{New: func() any { b := make([]byte, record.WindowSize); return &b }}

// checkOnDisk checks a record that came in more than one piece.
func (l *Log) checkOnDisk(r *record.Record) error {
	window := scanWindows.Get().(*[]byte)
	defer scanWindows.Put(window)
	s := record.Scanner{File: l.v.dat(), Version: l.v.superblock.Version, End: r.Offset + r.Length, Window: *window}
	got, verdict, err := s.Check(r.Offset)
	if err != nil {
		return err
	}
	if verdict != record.Good {
		return &CorruptError{Path: l.v.dat().Name(), Offset: r.Offset, Reason: "what another copy has sent is damaged"}
	}
	*r = got
	return nil
}
