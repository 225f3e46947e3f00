package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"weed/internal/disk/vfs"
)

// Layout is a needle whose data stays on disk: everything but the bytes, and where they are.
type Layout struct {
	Needle     // without Data; Checksum is the stored one, in either form
	DataOffset int64
	DataLength int64
}

// ReadHeader reads the header of the record at an offset.
func ReadHeader(f vfs.File, at int64) (Header, error) {
	var b [HeaderSize]byte
	err := ReadFull(f, b[:], at)
	return ParseHeader(b[:]), err
}

// ReadLayout reads the parts of a record around its data. h is the record's header, read by the caller.
// Fields that contradict each other are a *CorruptError.
func ReadLayout(f vfs.File, version Version, offset int64, h Header) (Layout, error) {
	l := Layout{Needle: Needle{Key: h.Key, Cookie: h.Cookie}, DataOffset: offset + HeaderSize}
	l.DataLength = int64(h.Size)
	attributes := int64(0)
	if version != Version1 && h.Size > 0 {
		dataSize, err := ReadDataSize(f, offset, h)
		if err != nil {
			return l, err
		}
		l.DataOffset += 4
		l.DataLength, attributes = dataSize, int64(h.Size)-4-dataSize
	}
	if attributes > MaxAttributesLength {
		return l, &CorruptError{f.Name(), offset, errBody.Error()}
	}
	rest := make([]byte, attributes+TrailerLength(version))
	if err := ReadFull(f, rest, l.DataOffset+l.DataLength); err != nil {
		return l, err
	}
	if attributes > 0 {
		if err := decodeAttributes(&l.Needle, rest[:attributes]); err != nil {
			return l, &CorruptError{f.Name(), offset, err.Error()}
		}
	}
	l.Checksum = binary.BigEndian.Uint32(rest[attributes:])
	if version == Version3 {
		l.AppendAtNs = binary.BigEndian.Uint64(rest[attributes+ChecksumSize:])
	}
	return l, nil
}

// ReadDataSize returns the length of the data of a record that has a body, in version 2 or 3.
func ReadDataSize(f vfs.File, offset int64, h Header) (int64, error) {
	var b [4]byte
	if err := ReadFull(f, b[:], offset+HeaderSize); err != nil {
		return 0, err
	}
	size, err := SplitBody(b[:], int64(h.Size))
	if err != nil {
		return 0, &CorruptError{f.Name(), offset, err.Error()}
	}
	return size, nil
}

// ContentSize is the length of the blob as its owner knows it: of compressed data, what the last four
// bytes of the gzip stream (RFC 1952, ISIZE) say.
func (l *Layout) ContentSize(f vfs.File) (int64, error) {
	if !l.Gzipped || l.DataLength < minGzipBytes {
		return l.DataLength, nil
	}
	var b [4]byte
	if err := ReadFull(f, b[:], l.DataOffset+l.DataLength-4); err != nil {
		return 0, err
	}
	return int64(binary.LittleEndian.Uint32(b[:])), nil
}

// ReadFull fills b from offset at. A file that ends before is a *CorruptError.
func ReadFull(f vfs.File, b []byte, at int64) error {
	n, err := f.ReadAt(b, at)
	if n == len(b) {
		return nil
	}
	if err == nil || err == io.EOF {
		return &CorruptError{f.Name(), at + int64(n), "the file ends inside a needle"}
	}
	return fmt.Errorf("read %s at byte %d: %w", f.Name(), at, err)
}

// IgnoreCorrupt keeps only errors of the disk itself.
func IgnoreCorrupt(err error) error {
	if errors.Is(err, ErrCorrupt) {
		return nil
	}
	return err
}

// ContentSize returns the length in bytes of a blob's content as its owner knows it: of compressed data,
// what the last four bytes of the gzip stream say (RFC 1952, ISIZE).
func ContentSize(data []byte, gzipped bool) int64 {
	if !gzipped || len(data) < minGzipBytes {
		return int64(len(data))
	}
	return int64(binary.LittleEndian.Uint32(data[len(data)-4:]))
}

// minGzipBytes is the length of the shortest gzip stream: a header of ten bytes and a trailer of eight.
const minGzipBytes = 18
