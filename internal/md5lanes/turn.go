package md5lanes

import (
	"crypto/md5" //nolint:gosec // see md5lanes.go
	"encoding"
	"encoding/binary"
)

// turn hashes the beginning of the data of each stream, and leaves the rest in data.
func turn(streams []*Stream, data [][]byte) {
	n := turnBytes
	for i, s := range streams {
		// Lanes take whole blocks, so a block that the piece before has begun is filled first. A short end goes the same way.
		odd := int(-s.length % md5.BlockSize)
		if len(data[i]) < odd+md5.BlockSize {
			odd = len(data[i])
		}
		data[i] = s.write(data[i], odd)
		n = min(n, len(data[i]))
	}
	if len(streams) == 1 {
		data[0] = streams[0].write(data[0], n)
		return
	}
	if n -= n % md5.BlockSize; n == 0 { // a piece is done: its lane is filled again first
		return
	}
	var state [4][lanes]uint32
	var from [lanes]*byte
	for i := range from {
		from[i] = &data[0][0] // for a lane without a stream
	}
	for i, s := range streams {
		s.save()
		for word := range state {
			state[word][i] = binary.BigEndian.Uint32(s.saved[wordsAt+4*word:])
		}
		from[i], data[i] = &data[i][0], data[i][n:]
	}
	blocks(&state, &from, n)
	for i, s := range streams {
		for word := range state {
			binary.BigEndian.PutUint32(s.saved[wordsAt+4*word:], state[word][i])
		}
		s.length += uint64(n)
		s.restore()
	}
}

// write hashes the first n bytes of data without a lane, and returns the rest.
func (s *Stream) write(data []byte, n int) []byte {
	s.sum.Write(data[:n])
	s.length += uint64(n)
	return data[n:]
}

// savedState is a digest of crypto/md5 in its binary form, which Go keeps readable across versions: a tag, four words,
// a block that is not full, and the length.
type savedState [lengthAt + 8]byte

const wordsAt, lengthAt = 4, 4 + md5.Size + md5.BlockSize

func (s *Stream) save() {
	if b, err := s.sum.(encoding.BinaryAppender).AppendBinary(s.saved[:0]); err != nil || len(b) != len(s.saved) {
		panic("md5lanes: crypto/md5 saves its state in an unknown form")
	}
}

func (s *Stream) restore() {
	binary.BigEndian.PutUint64(s.saved[lengthAt:], s.length)
	if err := s.sum.(encoding.BinaryUnmarshaler).UnmarshalBinary(s.saved[:]); err != nil {
		panic(err) // it has just written these bytes
	}
}
