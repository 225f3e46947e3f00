package record

import "encoding/binary"

// A stretch of a log whose records are unknown is backed up as zeros, with a mark over its first bytes:
//
//	0 4 | 0 8 | size 4 | gapMagic 4
//
// A record of this size would fill the stretch, so readers find the next record. The mark is damage to every release. It
// keeps the recovery of a restored log from taking the zeros for a torn tail, which would hide that writes are missing.
const gapMagic = 0xCC474150

// AppendGapMark appends the mark of a stretch of unknown records to dst.
func AppendGapMark(dst []byte, size Size) []byte {
	dst = append(dst, make([]byte, HeaderSize-4)...)
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, uint32(size)), gapMagic)
}

// isGapMark reports whether a record that is not good has that mark.
func (s *Scanner) isGapMark(r Record) bool {
	if r.Cookie != 0 || r.Key != 0 || r.Size == 0 {
		return false
	}
	b, _ := s.Bytes(r.Offset+HeaderSize, 4) // the next read meets an error again
	return len(b) == 4 && binary.BigEndian.Uint32(b) == gapMagic
}
