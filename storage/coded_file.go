package storage

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// codedFile is the `.dat` file of a coded copy, shown as the whole log. The compacted part of the log is read from shards. On the disk
// it is replaced by a row for each of its records, so that the index can be rebuilt without other servers:
//
//	header | superblock | rows | checksum of the rows | zeros | the log from the end of the code on
//
// All before the last part is the head. Only the placement in it ever changes.
type codedFile struct {
	vfs.File
	code   *erasure.Code
	shards atomic.Pointer[erasure.Reader] // nil while the volume is being opened, which must not wait for other servers
}

// codedRowBytes is the length of a row: key, size and sum. Offsets follow from the sizes.
const codedRowBytes = 16

// errSharded is for a write into the part of a log that is in shards.
var errSharded = errors.New("this part of the log is in shards, and can't be changed")

// HeadBytes returns the length of a coded copy's head. The rest of the log keeps its place within sectors and pages, because recovery
// recognizes a torn write by sectors of zeros.
func HeadBytes(code *erasure.Code) int64 {
	const page = 4096
	least := erasure.HeaderBytes + code.Begin + code.Records*codedRowBytes + 4
	return least + ((code.End()-least)%page+page)%page
}

// asLog returns the log that a `.dat` file holds. After an error the file is closed.
func asLog(f vfs.File) (vfs.File, error) {
	var first [8]byte
	if _, err := f.ReadAt(first[:], 0); err != nil || !erasure.HasHeader(first) {
		return f, nil // reading the superblock reports an error
	}
	h, err := erasure.ReadHeader(f)
	size, sizeErr := f.Size()
	if errors.Is(err, erasure.ErrDamaged) {
		err = &CorruptError{Path: f.Name(), Offset: 0, Reason: err.Error()}
	} else if err == nil && sizeErr == nil && (h.Number != erasure.NoShard || size < HeadBytes(&h.Code)) {
		err = &CorruptError{Path: f.Name(), Offset: size, Reason: "the file does not have the whole head of a coded copy"}
	}
	if err = errors.Join(err, sizeErr); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &codedFile{File: f, code: &h.Code}, nil
}

// shardedEnd returns the offset up to which a log is in shards, 0 for a plain log.
func shardedEnd(dat vfs.File) int64 {
	if f, ok := dat.(*codedFile); ok {
		return f.code.End()
	}
	return 0
}

// onDisk returns the file below a log.
func onDisk(dat vfs.File) vfs.File {
	if f, ok := dat.(*codedFile); ok {
		return f.File
	}
	return dat
}

// place returns where the file has an offset of the log that is not in shards.
func (f *codedFile) place(offset int64) int64 {
	if offset < f.code.Begin {
		return erasure.HeaderBytes + offset
	}
	return offset - f.code.End() + HeadBytes(f.code)
}

func (f *codedFile) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) && err == nil {
		at, part, read := offset+int64(n), p[n:], 0
		switch shards := f.shards.Load(); {
		case at < f.code.Begin:
			read, err = f.File.ReadAt(part[:min(int64(len(part)), f.code.Begin-at)], f.place(at))
		case at >= f.code.End():
			read, err = f.File.ReadAt(part, f.place(at))
		case shards == nil:
			err = erasure.ErrLost
		default:
			read, err = shards.ReadLog(part[:min(int64(len(part)), f.code.End()-at)], at)
		}
		n += read
	}
	return n, err
}

func (f *codedFile) WriteAt(p []byte, offset int64) (int, error) {
	if offset < f.code.End() && offset+int64(len(p)) > f.code.Begin {
		return 0, errSharded
	}
	return f.File.WriteAt(p, f.place(offset))
}

func (f *codedFile) Truncate(size int64) error {
	if size < f.code.End() {
		return errSharded
	}
	return f.File.Truncate(f.place(size))
}

func (f *codedFile) Size() (int64, error) {
	size, err := f.File.Size()
	return size - HeadBytes(f.code) + f.code.End(), err
}

// Load implements vfs.Loader.
func (f *codedFile) Load(offset, length int64) {
	if offset >= f.code.End() {
		vfs.Load(f.File, f.place(offset), length)
	} else if shards := f.shards.Load(); shards != nil {
		shards.Load(offset, length)
	}
}

// Uncache implements vfs.Uncacher for the part of the log that is here.
func (f *codedFile) Uncache(offset, length int64) error {
	if cached, ok := f.File.(vfs.Uncacher); ok && offset >= f.code.End() {
		return cached.Uncache(f.place(offset), length)
	}
	return nil
}

// writeHead writes the head into an empty file. entries yields the index entries of the code's records, in order.
func (f *codedFile) writeHead(superblock []byte, entries func(each func(idxfile.Entry)) error) error {
	out := bufio.NewWriterSize(io.NewOffsetWriter(f.File, 0), successorBuffer) // it keeps an error for Flush
	_, _ = out.Write((&erasure.Header{Code: *f.code, Number: erasure.NoShard}).Bytes())
	_, _ = out.Write(superblock)
	sum, rows, row := uint32(0), int64(0), make([]byte, 0, codedRowBytes)
	err := entries(func(e idxfile.Entry) {
		row = binary.BigEndian.AppendUint64(row[:0], uint64(e.Key))
		row = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(row, uint32(e.Size)), uint32(e.Sum))
		sum, rows = record.UpdateChecksum(sum, row), rows+1
		_, _ = out.Write(row)
	})
	if err == nil && rows != f.code.Records {
		err = fmt.Errorf("%w: %d records, not %d", ErrCopiesDiffer, rows, f.code.Records)
	}
	if err != nil {
		return err
	}
	_, _ = out.Write(binary.BigEndian.AppendUint32(nil, sum))
	if err := out.Flush(); err != nil {
		return err
	}
	return f.File.Truncate(HeadBytes(f.code))
}

// entries yields the index entries of the code's records, in order. They count only if it returns nil.
func (f *codedFile) entries(version Version, each func(idxfile.Entry)) error {
	begin := erasure.HeaderBytes + f.code.Begin
	in := bufio.NewReaderSize(io.NewSectionReader(f.File, begin, HeadBytes(f.code)-begin), 64<<10)
	sum, at, row := uint32(0), f.code.Begin, make([]byte, codedRowBytes)
	for range f.code.Records {
		if _, err := io.ReadFull(in, row); err != nil {
			return err
		}
		e := idxfile.Entry{Key: blob.Key(binary.BigEndian.Uint64(row)), Offset: uint32(at / record.Alignment),
			Size: int32(binary.BigEndian.Uint32(row[8:])), Sum: record.Sum(binary.BigEndian.Uint32(row[12:]))}
		sum, at = record.UpdateChecksum(sum, row), e.End(version)
		each(e)
	}
	if _, err := io.ReadFull(in, row[:4]); err != nil {
		return err
	}
	if binary.BigEndian.Uint32(row) != sum || at != f.code.End() {
		return &CorruptError{Path: f.Name(), Offset: begin, Reason: "the index in the head of the coded copy is damaged"}
	}
	return nil
}

// readAhead serves the many small reads of a walk over a coded log from few requests. It is for one goroutine.
type readAhead struct {
	*codedFile
	at  int64
	buf []byte
}

const readAheadBytes = 64 << 10

func (f *readAhead) ReadAt(p []byte, offset int64) (int, error) {
	end := offset + int64(len(p))
	if len(p) >= readAheadBytes || end > f.code.End() {
		return f.codedFile.ReadAt(p, offset)
	}
	if offset < f.at || end > f.at+int64(len(f.buf)) {
		f.at, f.buf = offset, append(f.buf[:0], make([]byte, min(readAheadBytes, f.code.End()-offset))...)
		n, err := f.codedFile.ReadAt(f.buf, offset)
		if f.buf = f.buf[:n]; n < len(p) {
			return copy(p, f.buf), err
		}
	}
	return copy(p, f.buf[offset-f.at:]), nil
}
