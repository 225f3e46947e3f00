// Package idxfile reads and writes the two files that are derived from a volume's log. Each has one row for each record:
//
//	.idx   key 8 | offset/8 4 | size 4     the entry: where the record is
//	.crc   seal 4 | sum 4                  the record.Sum, and a checksum of that and of the entry
//
// The seal does two jobs. It shows a flipped bit in the entry, which the log then corrects. And it ties the sum to its entry,
// so that a row that is damaged, torn or left from another log counts as not known.
//
// Nothing of these files is held in memory, and no operation fails for the sake of `.crc`. Whether entries fit the log is not
// judged here: that is the work of recovery, in package storage.
package idxfile

import (
	"encoding/binary"

	"weed/internal/blob"
	"weed/storage/index"
	"weed/storage/record"
)

const (
	// EntrySize is the length in bytes of a row of `.idx`.
	EntrySize = 16
	// RowBytes is what a record takes of both files.
	RowBytes = EntrySize + sealedSize
	// Tombstone in an entry's size field says that the key was deleted.
	Tombstone = -1

	sealedSize = 8        // of a row of `.crc`
	chunkBytes = 64 << 10 // that are read or written at once
)

// Entry says where a record is.
type Entry struct {
	Key    blob.Key
	Offset uint32 // in units of record.Alignment
	Size   int32  // the needle's size field, or Tombstone
	Sum    record.Sum
}

// EntryOf returns the entry of the record with a header at an offset in bytes.
func EntryOf(h record.Header, at int64, sum record.Sum) Entry {
	e := Entry{Key: h.Key, Offset: uint32(at / record.Alignment), Size: int32(h.Size), Sum: sum}
	if h.Size == 0 {
		e.Size = Tombstone
	}
	return e
}

// Deleted covers every form that writers of this format have used: size -1, with or without the tombstone's offset, and
// offset 0.
func (e Entry) Deleted() bool { return e.Size < 0 || e.Offset == 0 }

// At returns where the record begins, in bytes.
func (e Entry) At() int64 { return int64(e.Offset) * record.Alignment }

// End returns where the record ends, in bytes.
func (e Entry) End(v record.Version) int64 {
	return e.At() + record.LengthOf(v, record.Size(max(e.Size, 0)))
}

// Matches reports whether a header has the entry's key and size.
func (e Entry) Matches(h record.Header) bool {
	return h.Key == e.Key && h.Size == record.Size(max(e.Size, 0))
}

// Location returns what the index says of the key after this entry. The zero Location deletes it.
func (e Entry) Location() index.Location {
	if e.Deleted() {
		return index.Location{}
	}
	return index.Location{Offset: e.Offset, Size: uint32(e.Size)}
}

// AppendTo appends the row of `.idx` to dst.
func (e Entry) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Key))
	dst = binary.BigEndian.AppendUint32(dst, e.Offset)
	return binary.BigEndian.AppendUint32(dst, uint32(e.Size))
}

// Parse reads the first EntrySize bytes of b.
func Parse(b []byte) Entry {
	return Entry{
		Key:    blob.Key(binary.BigEndian.Uint64(b)),
		Offset: binary.BigEndian.Uint32(b[8:]),
		Size:   int32(binary.BigEndian.Uint32(b[12:])),
	}
}
