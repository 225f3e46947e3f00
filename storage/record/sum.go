package record

import (
	"encoding/binary"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// Sum is the checksum of all of a record but its data, which has its own: header, attributes, the data's checksum, time and
// padding. It is a CRC32-C of 31 bits that is never 0. The zero Sum is not known.
type Sum uint32

// Secondhand marks a Sum that was computed from a disk, after a crash or a catch-up. Bits may have flipped there before.
// A Sum without it is firsthand: it was computed when the record was appended.
const Secondhand Sum = 1 << 31

// CRC returns the Sum without its mark.
func (s Sum) CRC() Sum { return s &^ Secondhand }

// SumFrom makes a Sum of a CRC32-C.
func SumFrom(crc uint32) Sum { return max(Sum(crc).CRC(), 1) }

// Sum returns that of a record that is laid out and stamped.
func (r *Encoded) Sum() Sum { return SumFrom(UpdateChecksum(Checksum(r.Prefix[:r.PrefixN]), r.Suffix)) }

// dataRange returns where the data begins and ends in a record, of which b are the first HeaderSize + 4 bytes at least.
func dataRange(version Version, b []byte) (from, to int64, err error) {
	size := int64(ParseHeader(b).Size)
	if size == 0 || version == Version1 {
		return HeaderSize, HeaderSize + size, nil
	}
	dataSize, err := SplitBody(b[HeaderSize:], size)
	if size-4-dataSize > MaxAttributesLength {
		err = errBody
	}
	return HeaderSize + 4, HeaderSize + 4 + dataSize, err
}

// Sum returns that of the record that Check has just found Good, or Marked.
func (s *Scanner) Sum(r Record) Sum {
	if r.Marked {
		return s.markedSum(r)
	}
	if r.Length > int64(len(s.Window)) {
		_, sum := ReadSum(s.File, s.Version, r.Offset)
		return sum
	}
	b := s.Window[r.Offset-s.start:][:r.Length]
	from, to, _ := dataRange(s.Version, b) // Check has decoded it
	return SumFrom(UpdateChecksum(Checksum(b[:from]), b[to:]))
}

// ReadSum computes the Sum of the record at an offset without reading its data. It is 0 if that is not possible.
func ReadSum(f vfs.File, version Version, at int64) (Header, Sum) {
	return readSum(f, version, at, nil)
}

// SumWithCookie returns the Sum that the record at an offset would have with another cookie.
func SumWithCookie(f vfs.File, version Version, at int64, cookie blob.Cookie) Sum {
	_, sum := readSum(f, version, at, binary.BigEndian.AppendUint32(nil, uint32(cookie)))
	return sum
}

// readSum takes first for the first bytes of the record.
func readSum(f vfs.File, version Version, at int64, first []byte) (Header, Sum) {
	var head [HeaderSize + 4]byte
	readErr := ReadFull(f, head[:], at)
	copy(head[:], first)
	h := ParseHeader(head[:])
	from, to, err := dataRange(version, head[:])
	if readErr != nil || err != nil {
		return h, 0
	}
	tail := make([]byte, LengthOf(version, h.Size)-to)
	if ReadFull(f, tail, at+to) != nil {
		return h, 0
	}
	return h, SumFrom(UpdateChecksum(Checksum(head[:from]), tail))
}
