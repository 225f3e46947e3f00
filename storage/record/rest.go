package record

import (
	"weed/internal/vfs"
)

// The rest of a record is all of it but its data, which has a checksum of its own: header, data size, flags, fields,
// the checksum, the time and the padding. Of a tombstone it is all.

// RestEnds returns where in a record the data begins and ends, of which b are the first HeaderSize + 4 bytes, or
// all. It is false if the sizes contradict each other.
func RestEnds(version Version, b []byte) (from, to int64, ok bool) {
	size := int64(ParseHeader(b).Size)
	if size == 0 {
		return HeaderSize, HeaderSize, true
	}
	if version == Version1 {
		return HeaderSize, HeaderSize + size, true
	}
	dataSize, err := SplitBody(b[HeaderSize:], size)
	return HeaderSize + 4, HeaderSize + 4 + dataSize, err == nil
}

// RestSum returns the checksum of the rest of a record, all of which is b, 0 if that can't be told.
func RestSum(version Version, b []byte) uint32 {
	from, to, ok := RestEnds(version, b)
	if !ok || to > int64(len(b)) {
		return 0
	}
	return Known(UpdateChecksum(Checksum(b[:from]), b[to:]))
}

// RestSum returns the checksum of the rest of a record that is laid out and stamped.
func (r *Encoded) RestSum() uint32 {
	return Known(UpdateChecksum(Checksum(r.Prefix[:r.PrefixN]), r.Suffix))
}

// Rest returns the checksum of the rest of a good record, 0 if it can't be read.
func (s *Scanner) Rest(at, length int64) uint32 {
	if length <= int64(len(s.Window)) {
		b, err := s.Bytes(at, int(length))
		if err != nil {
			return 0
		}
		return RestSum(s.Version, b)
	}
	rest, _, err := ReadRest(s.File, s.Version, at, nil)
	if err != nil {
		return 0
	}
	return Known(Checksum(rest))
}

// ReadRest appends the rest of the record at an offset to dst.
func ReadRest(f vfs.File, version Version, at int64, dst []byte) (rest []byte, length int64, err error) {
	var head [HeaderSize + 4]byte
	if err := ReadFull(f, head[:], at); err != nil {
		return dst, 0, err
	}
	from, to, ok := RestEnds(version, head[:])
	if !ok {
		return dst, 0, &CorruptError{f.Name(), at, errBody.Error()}
	}
	length = LengthOf(version, ParseHeader(head[:]).Size)
	if length-to > maxRestBytes {
		return dst, 0, &CorruptError{f.Name(), at, errBody.Error()}
	}
	begin := len(dst)
	dst = append(dst, head[:from]...)
	dst = append(dst, make([]byte, length-to)...)
	return dst, length, ReadFull(f, dst[begin+int(from):], at+to)
}

// maxRestBytes bounds what follows the data of a record.
const maxRestBytes = MaxAttributesLength + ChecksumSize + TimestampSize + Alignment

// FirstRest is the sum of no rests.
const FirstRest = 1

// DoubtBit says in the file that a sum of rests is doubted.
const DoubtBit = 1 << 31

// Known is a checksum that is never 0, without the bit that is kept for doubts.
func Known(sum uint32) uint32 { return max(sum&^DoubtBit, 1) }

// FoldRest goes on with a sum of rests by one more.
func FoldRest(sum, rest uint32) uint32 {
	if sum == 0 || rest == 0 {
		return 0
	}
	sum = ^sum // by hand, since four bytes are not worth a slice on the heap
	for shift := 24; shift >= 0; shift -= 8 {
		sum = castagnoli[byte(sum)^byte(rest>>shift)] ^ sum>>8
	}
	return Known(^sum)
}
