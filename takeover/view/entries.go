package view

import (
	"encoding/binary"
	"errors"
	"os"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// The bytes of an index entry: key (8), offset in units of 8 (4), size (4). A wide one has the offset's highest byte before the size.
const (
	narrow = 16
	wide   = 17
)

type entry struct {
	key    blob.Key
	offset int64 // in bytes
	size   int32 // below 0: deleted
}

func parseEntry(b []byte) entry {
	units := int64(binary.BigEndian.Uint32(b[8:]))
	if len(b) == wide {
		units |= int64(b[12]) << 32
	}
	return entry{blob.Key(binary.BigEndian.Uint64(b)), units * record.Alignment, int32(binary.BigEndian.Uint32(b[len(b)-4:]))}
}

func (e entry) appendTo(b []byte, width int64) []byte {
	units := e.offset / record.Alignment
	b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, uint64(e.key)), uint32(units))
	if width == wide {
		b = append(b, byte(units>>32))
	}
	return binary.BigEndian.AppendUint32(b, uint32(e.size))
}

// header returns that of the record which an entry points at; ok says that it is the entry's.
func (e entry) header(dat vfs.File) (h record.Header, ok bool) {
	var b [record.HeaderSize]byte
	err := record.ReadFull(dat, b[:], e.offset)
	h = record.ParseHeader(b[:])
	return h, err == nil && h.Key == e.key && (e.size < 0 || h.Size == record.Size(e.size))
}

// entries is an `.idx` or `.ecx` file.
type entries struct {
	vfs.File
	width, bytes int64
}

// openEntries finds the width by which more of the first entries point at their records. The `.vif` file only breaks a tie: older
// releases, and erasure-coded volumes, do not say it.
func openEntries(fsys vfs.FS, name string, dat vfs.File, info Info) (*entries, error) {
	file, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	x, hits := &entries{File: file}, map[int64]int{}
	x.bytes, err = file.Size()
	for _, x.width = range []int64{wide, narrow} {
		err = errors.Join(err, x.each(0, min(x.count(), 16), func(e entry) {
			if _, ok := e.header(dat); ok {
				hits[x.width]++
			}
		}))
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if hits[wide] > hits[narrow] || hits[wide] == hits[narrow] && (info.BytesOffset == 5 || x.bytes == wide) {
		x.width = wide
	}
	return x, nil
}

func (x *entries) count() int64 { return x.bytes / x.width }

// each hands the entries from one number to before another to take.
func (x *entries) each(from, to int64, take func(entry)) error {
	const batch = 4096
	buffer := make([]byte, min(to-from, batch)*x.width)
	for ; from < to; from += batch {
		b := buffer[:min(to-from, batch)*x.width]
		if err := record.ReadFull(x, b, from*x.width); err != nil {
			return err
		}
		for ; len(b) > 0; b = b[x.width:] {
			take(parseEntry(b[:x.width]))
		}
	}
	return nil
}

// file shows the entries, and more after them, in the width that a log of its length needs.
func (x *entries) file(name string, long bool, more []entry) vfs.File {
	width := int64(narrow)
	if long {
		width = wide
	}
	s := &shown{Closer: x, name: name, headBytes: x.count() * width, head: func(p []byte, offset int64) error {
		b := make([]byte, 0, int64(len(p))+2*width)
		err := x.each(offset/width, (offset+int64(len(p))+width-1)/width, func(e entry) { b = e.appendTo(b, width) })
		if err == nil {
			copy(p, b[offset%width:])
		}
		return err
	}}
	for _, e := range more {
		s.tail = e.appendTo(s.tail, width)
	}
	return s
}
