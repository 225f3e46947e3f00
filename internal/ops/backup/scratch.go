package backup

import (
	"encoding/binary"
	"fmt"
	"os"
	"slices"

	"weed/internal/blob"
)

// An item is a chunk that a row names, or a record of a saved volume.
type item struct {
	key    blob.Key
	cookie blob.Cookie
	kind   itemKind
}

type itemKind uint8

const (
	plainItem    itemKind = iota
	fragmentItem          // a chunk of a stripe
	deletionItem          // a tombstone
)

const (
	itemBytes    = 8 + 4 + 1
	scratchBytes = 16 << 20 // in memory
)

func (it item) appendTo(b []byte) []byte {
	return append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, uint64(it.key)), uint32(it.cookie)), byte(it.kind))
}

func eachItem(list []byte, visit func(item) error) error {
	for b := range slices.Chunk(list, itemBytes) {
		if err := visit(item{blob.Key(binary.BigEndian.Uint64(b)), blob.Cookie(binary.BigEndian.Uint32(b[8:])), itemKind(b[12])}); err != nil {
			return err
		}
	}
	return nil
}

// A scratch keeps lists of items: the first lists in memory, and the others in a temporary file. The zero value is empty.
type scratch struct {
	lists [][]byte
	bytes int

	file *os.File // has no name, so a killed process leaves nothing behind
	end  int64
}

// An extent names a list in a scratch. The zero value names none.
type extent struct {
	at             int64 // an offset of the file, or an index of the lists
	bytes          uint32
	stored, inFile bool
}

// put keeps the memory of the list.
func (s *scratch) put(list []byte) (_ extent, err error) {
	if s.bytes += cap(list); s.bytes <= scratchBytes {
		s.lists = append(s.lists, list)
		return extent{at: int64(len(s.lists) - 1), stored: true}, nil
	}
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "weed-backup-"); err == nil {
			err = os.Remove(s.file.Name())
		}
	}
	if err == nil {
		_, err = s.file.WriteAt(list, s.end)
	}
	if err != nil {
		return extent{}, fmt.Errorf("write a temporary file (TMPDIR chooses its place): %w", err)
	}
	e := extent{at: s.end, bytes: uint32(len(list)), stored: true, inFile: true}
	s.end += int64(len(list))
	return e, nil
}

func (s *scratch) each(e extent, visit func(item) error) error {
	if !e.inFile {
		return eachItem(s.lists[e.at], visit)
	}
	list := make([]byte, e.bytes)
	if _, err := s.file.ReadAt(list, e.at); err != nil {
		return fmt.Errorf("read a temporary file: %w", err)
	}
	return eachItem(list, visit)
}

func (s *scratch) close() {
	if s.file != nil {
		_ = s.file.Close() // it holds nothing of value
	}
}
