package backup

import (
	"encoding/binary"

	"weed/internal/blob"
	"weed/storage/record"
)

// eachRecord returns the length of the whole, sound records that b begins with. It passes those with content to visit.
func eachRecord(version record.Version, b []byte, visit func(*record.Needle)) (whole int) {
	for len(b)-whole >= record.HeaderSize {
		rest := b[whole:]
		h := record.ParseHeader(rest)
		if !h.Plausible(version, int64(len(rest))) {
			break
		}
		var n record.Needle
		length := int(record.LengthOf(version, h.Size))
		if length > len(rest) || record.Decode(&n, version, rest[:length]) != nil {
			break
		}
		if whole += length; h.Size > 0 {
			visit(&n)
		}
	}
	return whole
}

// keyRange spans some keys. The zero value has none.
type keyRange struct{ min, max blob.Key }

func (r *keyRange) add(key blob.Key) {
	if r.max == 0 || key < r.min {
		r.min = key
	}
	r.max = max(r.max, key)
}

// longRecordHead is enough of a record to say where its data is.
const longRecordHead = record.HeaderSize + 4

// longRecord checks the data of a record that comes in pieces.
type longRecord struct {
	key              blob.Key
	length           int64
	dataFrom, dataTo int64
	sumAt            int64
	unknown          bool // its fields contradict each other

	crc    uint32
	stored []byte
}

// newLongRecord takes the first bytes of a record, and the bytes of the log from its beginning.
func newLongRecord(version record.Version, start []byte, left int64) *longRecord {
	if len(start) < longRecordHead || !record.ParseHeader(start).Plausible(version, left) {
		return &longRecord{length: left, unknown: true}
	}
	h := record.ParseHeader(start)
	r := &longRecord{key: h.Key, length: min(record.LengthOf(version, h.Size), left), dataFrom: record.HeaderSize, sumAt: record.HeaderSize + int64(h.Size)}
	if r.dataTo = r.sumAt; version > 1 && h.Size > 0 {
		size, err := record.SplitBody(start[record.HeaderSize:], int64(h.Size))
		r.dataFrom, r.dataTo, r.unknown = longRecordHead, longRecordHead+size, err != nil
	}
	return r
}

// add takes the next piece, which begins at an offset of the record.
func (r *longRecord) add(piece []byte, offset int64) {
	within := func(from, to int64) []byte {
		clip := func(at int64) int64 { return min(max(at-offset, 0), int64(len(piece))) }
		return piece[clip(from):clip(max(from, to))]
	}
	r.crc = record.UpdateChecksum(r.crc, within(r.dataFrom, r.dataTo))
	r.stored = append(r.stored, within(r.sumAt, r.sumAt+record.ChecksumSize)...)
}

func (r *longRecord) isSound() bool {
	// A tombstone has no data, and the checksum of the deleted blob.
	return !r.unknown && (r.sumAt == record.HeaderSize || len(r.stored) == record.ChecksumSize && record.ChecksumMatches(binary.BigEndian.Uint32(r.stored), r.crc))
}
