package storage

import (
	"encoding/binary"
	"errors"

	"weed/storage/record"
)

// errMoved says that it can't be told any more what is at a place: what was there may have been compacted.
var errMoved = errors.New("the log was compacted")

// Has reports whether a change that was truncated is in the log all the same, where it was before: another copy had it, and
// this log was brought to that one. An error says that it can't be told.
func (l *Log) Has(c *Change) (bool, error) {
	o := l.v.Origin()
	if c.offset < o.Floor {
		return false, errMoved
	}
	at := c.offset - o.Skipped
	if at+record.HeaderSize > l.whole {
		return false, nil
	}
	h, err := record.ReadHeader(l.v.dat(), at)
	trailer := at + record.HeaderSize + int64(h.Size) + record.ChecksumSize
	switch {
	case err != nil || h.Key != c.Needle.Key || h.Cookie != c.Needle.Cookie:
		return false, err
	case l.v.superblock.Version != Version3:
		return false, errMoved // no times tell it from another one
	case trailer+record.TimestampSize > l.whole:
		return false, nil
	}
	var b [record.TimestampSize]byte
	err = record.ReadFull(l.v.dat(), b[:], trailer)
	return binary.BigEndian.Uint64(b[:]) == c.Needle.AppendAtNs, err
}
