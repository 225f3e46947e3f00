package lanes

import (
	"encoding"
	"encoding/binary"
)

// turn hashes the beginning of the data of each stream, and leaves the rest in data.
func (a *Algorithm) turn(streams []*Stream, data [][]byte) {
	n := turnBytes
	for i, s := range streams {
		// Lanes take whole blocks, so a block that the piece before has begun is filled first. A short end goes the same way.
		odd := int(-s.length % blockBytes)
		if len(data[i]) < odd+blockBytes {
			odd = len(data[i])
		}
		data[i] = s.write(data[i], odd)
		n = min(n, len(data[i]))
	}
	if len(streams) == 1 {
		data[0] = streams[0].write(data[0], n)
		return
	}
	if n -= n % blockBytes; n == 0 { // a piece is done: its lane is filled again first
		return
	}
	var words state
	var from [maxLanes]*byte
	for i := range from {
		from[i] = &data[0][0] // for a lane without a stream
	}
	for i, s := range streams {
		s.save(&words, i)
		from[i], data[i] = &data[i][0], data[i][n:]
	}
	a.blocks(&words, &from, n)
	for i, s := range streams {
		s.length += uint64(n)
		s.restore(&words, i)
	}
}

// write hashes the first n bytes of data without a lane, and returns the rest.
func (s *Stream) write(data []byte, n int) []byte {
	s.sum.Write(data[:n])
	s.length += uint64(n)
	return data[n:]
}

// A hash has a binary form that Go keeps readable across versions: a tag, its words, a block that is not full, and the length.
const tagBytes, lengthBytes = 4, 8

// save copies the words of the digest into a lane.
func (s *Stream) save(words *state, lane int) {
	var err error
	s.saved, err = s.sum.(encoding.BinaryAppender).AppendBinary(s.saved[:0])
	if err != nil || len(s.saved) != tagBytes+s.sum.Size()+blockBytes+lengthBytes {
		panic("lanes: a hash saves its state in an unknown form")
	}
	for word := range s.sum.Size() / 4 {
		words[word][lane] = binary.BigEndian.Uint32(s.saved[tagBytes+4*word:])
	}
}

// restore takes them back, with the new length.
func (s *Stream) restore(words *state, lane int) {
	for word := range s.sum.Size() / 4 {
		binary.BigEndian.PutUint32(s.saved[tagBytes+4*word:], words[word][lane])
	}
	binary.BigEndian.PutUint64(s.saved[len(s.saved)-lengthBytes:], s.length)
	if err := s.sum.(encoding.BinaryUnmarshaler).UnmarshalBinary(s.saved); err != nil {
		panic(err) // it has just written these bytes
	}
}
