package seglog

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
)

// A record is a header and the entry's data. All numbers are big-endian.
//
//	 0  4  CRC32-C of the rest of the record, started with the segment's salt
//	 4  4  length of the data
//	 8  8  index
//	16  8  term
//	24  4  number of earlier records that were written by the same append
//	28  1  type
const headerBytes = 29

const nameFormat = "log-%016x-%08x" // the first index and the salt

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// segment is a file of consecutive records, followed by zeros.
type segment struct {
	first uint64
	salt  uint32 // random, so that a user's bytes can't be mistaken for a record
	file  vfs.File
	start int64   // the bytes of all earlier segments
	ends  []int64 // the offset after each record
}

func (s *segment) name() string { return fmt.Sprintf(nameFormat, s.first, s.salt) }

// next returns the index after the last record.
func (s *segment) next() uint64 { return s.first + uint64(len(s.ends)) }

// offset returns where the record of an index begins. The index may be next.
func (s *segment) offset(index uint64) int64 {
	if index == s.first {
		return 0
	}
	return s.ends[index-s.first-1]
}

func (s *segment) size() int64 { return s.offset(s.next()) }

func (s *segment) appendRecord(b []byte, e *raft.Log, earlier int) []byte {
	be, at := binary.BigEndian, len(b)
	b = be.AppendUint32(append(b, 0, 0, 0, 0), uint32(len(e.Data)))
	b = be.AppendUint32(be.AppendUint64(be.AppendUint64(b, e.Index), e.Term), uint32(earlier))
	b = append(append(b, byte(e.Type)), e.Data...)
	be.PutUint32(b[at:], crc32.Update(s.salt, castagnoli, b[at+4:]))
	return b
}

// parse returns the record that b begins with. The entry's data is a part of b.
func (s *segment) parse(b []byte) (e raft.Log, earlier uint64, ok bool) {
	be := binary.BigEndian
	if len(b) < headerBytes {
		return e, 0, false
	}
	end := headerBytes + int64(be.Uint32(b[4:]))
	if end > int64(len(b)) || crc32.Update(s.salt, castagnoli, b[4:end]) != be.Uint32(b) {
		return e, 0, false
	}
	e = raft.Log{Index: be.Uint64(b[8:]), Term: be.Uint64(b[16:]), Type: raft.LogType(b[28]), Data: b[headerBytes:end:end]}
	return e, uint64(be.Uint32(b[24:])), true
}

// scan finds the records. A crash may have torn the last append in any of its blocks. An append begins only after the previous append is durable, so
// a record of a later append proves that the gap before it is damage.
func (s *segment) scan() error {
	size, err := s.file.Size()
	if err != nil {
		return err
	}
	b, bad, err := badsector.ReadAround(s.file, size)
	if err != nil {
		return err
	}
	for {
		e, _, ok := s.parse(b[s.size():])
		if !ok || e.Index != s.next() {
			break
		}
		s.ends = append(s.ends, s.size()+headerBytes+int64(len(e.Data)))
	}
	// A record that can't be read may have been acknowledged, so it never counts as torn. A bad sector in the zeros further on is harmless.
	if end := s.size(); end+headerBytes <= size && bad.Overlap(end, headerBytes+int64(binary.BigEndian.Uint32(b[end+4:]))) {
		return fmt.Errorf("%w: the disk has a bad sector there", s.damaged(s.next()))
	}
	for at := s.size(); at+headerBytes <= size; at++ {
		if index := binary.BigEndian.Uint64(b[at+8:]); index <= s.next() || index-s.next() > uint64(size) {
			continue
		}
		if e, earlier, ok := s.parse(b[at:]); ok && e.Index-earlier > s.next() {
			return s.damaged(s.next())
		}
	}
	return nil
}

func (s *segment) read(index uint64) (raft.Log, error) {
	b := make([]byte, s.offset(index+1)-s.offset(index))
	if _, err := s.file.ReadAt(b, s.offset(index)); err != nil {
		return raft.Log{}, fmt.Errorf("%w: %w", s.damaged(index), err)
	}
	e, _, ok := s.parse(b)
	if !ok || e.Index != index {
		return e, s.damaged(index)
	}
	return e, nil
}

func (s *segment) damaged(index uint64) error {
	return fmt.Errorf("%w: %s: entry %d can't be read", ErrDamaged, s.file.Name(), index)
}
