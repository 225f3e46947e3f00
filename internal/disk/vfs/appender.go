package vfs

import (
	"errors"
	"os"
	"syscall"
	"unsafe"
)

const (
	// blockBytes is the alignment of offsets, lengths and memory that disks ask of a direct write.
	blockBytes = 4 << 10
	// maxBlocksBytes is the longest buffer that is kept for the next write.
	maxBlocksBytes = 1 << 20
)

// An Appender writes a log that is read only after a restart. Each write is durable when it returns.
//
// Where the system allows it, that is one call past the page cache. It is about a third quicker than a write and a sync. Such a call
// takes whole blocks. So the bytes before the end of the log are written again, as the page cache would do, and zeros fill the last block.
//
// It is for one goroutine at a time.
type Appender struct {
	file   File
	direct *os.File // the same file, nil if it takes no direct writes
	end    int64
	buf    []byte // aligned; it begins with the block in which the log ends
}

// NewAppender returns an Appender whose log ends at the first byte of f. The caller closes f after the Appender.
func NewAppender(f File) *Appender {
	a := &Appender{file: f}
	if real, ok := f.(*osFile); ok {
		a.direct = openDirect(real.Name())
	}
	return a
}

// End returns where the log ends.
func (a *Appender) End() int64 { return a.end }

// Rewind begins the log anew at the first byte of the file.
func (a *Appender) Rewind() { a.end = 0 }

// Resume continues a log that ends at this offset of the file.
func (a *Appender) Resume(end int64) error {
	a.resize(blockBytes, 0)
	if kept := end % blockBytes; kept > 0 {
		if _, err := a.file.ReadAt(a.buf[:kept], end-kept); err != nil {
			return err
		}
	}
	a.end = end
	return nil
}

// Append makes p durable at the end of the log, and zeros after it up to the offset zerosTo at least. After an error the end
// has not moved, and any of these bytes may be in the file.
func (a *Appender) Append(p []byte, zerosTo int64) error {
	kept := int(a.end % blockBytes)
	start, filled := a.end-int64(kept), kept+len(p)
	length := (max(filled, int(zerosTo-start)) + blockBytes - 1) / blockBytes * blockBytes
	if length > len(a.buf) {
		a.resize(length, kept)
	}
	copy(a.buf[kept:], p)
	clear(a.buf[filled:length])
	if err := a.write(a.buf[:length], start); err != nil {
		return err
	}
	a.end += int64(len(p))
	kept = copy(a.buf, a.buf[filled-filled%blockBytes:filled])
	if len(a.buf) > maxBlocksBytes {
		a.resize(blockBytes, kept)
	}
	return nil
}

// resize replaces the buffer, and keeps its first bytes.
func (a *Appender) resize(length, kept int) {
	buf := make([]byte, length+blockBytes)
	skip := -uintptr(unsafe.Pointer(unsafe.SliceData(buf))) % blockBytes
	buf = buf[skip:][:length]
	copy(buf, a.buf[:kept])
	a.buf = buf
}

func (a *Appender) write(blocks []byte, offset int64) error {
	if a.direct != nil {
		_, err := a.direct.WriteAt(blocks, offset)
		if !errors.Is(err, syscall.EINVAL) {
			return err
		}
		// The file system has taken the flag, but not this write: its blocks may be larger.
		if err := a.Close(); err != nil {
			return err
		}
	}
	if _, err := a.file.WriteAt(blocks, offset); err != nil {
		return err
	}
	return a.file.Sync()
}

// Close gives back what the Appender has opened.
func (a *Appender) Close() error {
	direct := a.direct
	if a.direct = nil; direct == nil {
		return nil
	}
	return direct.Close()
}
