package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"sync/atomic"
	"time"
	"weak"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage/record"
)

// Blob is an open needle whose data stays in the file, for blobs too large to be copied through memory.
// Its Data is nil.
type Blob struct {
	record.Layout
	v       *Volume
	content *content // that the offsets belong to
	offset  int64    // of the record
	proof   proof
	patched atomic.Bool // a repair has changed the data since the proof
}

// DataSize returns the length in bytes of the data as stored.
func (b *Blob) DataSize() int64 { return b.DataLength }

// ContentSize returns the length in bytes of the content, uncompressed.
func (b *Blob) ContentSize() (int64, error) {
	n, err := b.Layout.ContentSize(b.content.dat)
	return n, b.v.closedError(err)
}

// ReadAt reads the data as stored; offset 0 is its first byte.
func (b *Blob) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 || offset > b.DataLength-int64(len(p)) {
		return 0, fmt.Errorf("read %d bytes at %d of a blob of %d: %w", len(p), offset, b.DataLength, fs.ErrInvalid)
	}
	err := record.ReadFull(b.content.dat, p, b.DataOffset+offset)
	if errors.Is(err, erasure.ErrLost) && b.v.dat() != b.content.dat {
		// A download can outlast a vacuum, and the shards of the old log. The new log has the same record.
		if now, _, gone := b.v.stat(b.Key, b.Cookie); gone == nil && now.isRecordOf(b) {
			return now.ReadAt(p, offset)
		}
	}
	if err != nil {
		return 0, b.v.closedError(err)
	}
	runtime.KeepAlive(b) // see readers
	return len(p), nil
}

// isRecordOf reports whether a blob from stat is the same version of its key as an open one.
func (b *Blob) isRecordOf(open *Blob) bool {
	return b.AppendAtNs == open.AppendAtNs && b.DataLength == open.DataLength &&
		(b.Checksum == open.Checksum || record.ChecksumMatches(b.Checksum, open.Checksum))
}

// File returns a descriptor of its own for the volume's file, positioned at the given offset of the data,
// for sendfile. The caller closes it. ok is false where the file system has no descriptors.
func (b *Blob) File(offset int64) (f *os.File, ok bool, err error) {
	d, ok := b.content.dat.(vfs.Descriptor)
	if !ok {
		return nil, false, nil
	}
	if f, err = d.Reopen(); err != nil {
		return nil, true, b.v.closedError(err)
	}
	if _, err = f.Seek(b.DataOffset+offset, 0); err != nil {
		return nil, true, errors.Join(err, f.Close())
	}
	b.v.readers.add(reader{revision: b.content.origin.Revision, dataOffset: b.DataOffset, file: weak.Make(f)})
	runtime.KeepAlive(b) // until the descriptor stands in for it
	return f, true, nil
}

// Open finds a needle and leaves its data where it is. Before it returns, the data's checksum has been
// verified: by this call, or by one less than verifiedFor ago since when the file has only had our own appends.
// To check a large blob costs half as much as sending it, or more, so a blob that is asked for again and again, and comes
// from the page cache, is read for its checksum only now and then.
//
// Errors are those of Get.
func (v *Volume) Open(key blob.Key, cookie blob.Cookie) (*Blob, error) {
	// The header, the attributes and the data come from the disk in one read.
	c := v.content.Load()
	offset, length := c.coldExtent(key, v.superblock.Version, v.cfg.Now())
	vfs.Load(c.dat, offset, min(length, loadFirstBytes))
	b, place, err := v.stat(key, cookie)
	if err != nil {
		return nil, err
	}
	vfs.Load(c.dat, offset+loadFirstBytes, min(length, loadMostBytes)-loadFirstBytes)
	v.readers.add(reader{revision: b.content.origin.Revision, dataOffset: b.DataOffset, blob: weak.Make(b)})
	if now, _, ok := b.content.find(key); !ok || uint32(now/record.Alignment) != place { // deleted or replaced before the reader was known
		return v.Open(key, cookie)
	}
	if err := v.verify(b, place); err != nil {
		return nil, err
	}
	return b, nil
}

const (
	// loadFirstBytes of a record are read before its cookie is known, so a wrong cookie can't cause much work.
	loadFirstBytes = 8 << 20
	// loadMostBytes bounds what is read ahead of the check. More might leave the page cache before the check gets there.
	loadMostBytes = 64 << 20
)

// coldExtent returns where the record of a key is stored. The length is 0 if there is no record, or if it was read a moment ago.
func (c *content) coldExtent(key blob.Key, version Version, now time.Time) (offset, length int64) {
	offset, size, ok := c.find(key)
	if _, isRecent := c.verified.lookup(uint32(offset/record.Alignment), now); !ok || isRecent {
		return 0, 0
	}
	return offset, record.HeaderSize + int64(size) + record.TrailerLength(version)
}

// Load brings a range of the log's file into the page cache with few seeks. It is only advice.
func (v *Volume) Load(offset, length int64) { vfs.Load(v.dat(), offset, length) }

// Preload is vfs.Pass.Preload for the log's file.
func (v *Volume) Preload(p vfs.Pass, offset, length int64) error {
	return p.Preload(v.dat(), offset, length)
}

// Stat is Open without the look at the data: Checksum is the stored one. Errors are those of Get.
func (v *Volume) Stat(key blob.Key, cookie blob.Cookie) (*Blob, error) {
	b, _, err := v.stat(key, cookie)
	return b, err
}

// stat also returns the record's place in the log, in units of record.Alignment.
func (v *Volume) stat(key blob.Key, cookie blob.Cookie) (b *Blob, place uint32, err error) {
	c := v.content.Load()
	offset, size, ok := c.find(key)
	if !ok {
		return nil, 0, v.absent(key)
	}
	h, err := readHeaderOf(c.dat, offset, key, size)
	if err != nil {
		return nil, 0, v.closedError(err)
	}
	if h.Cookie != cookie {
		return nil, 0, ErrNotFound
	}
	l, err := record.ReadLayout(c.dat, v.superblock.Version, offset, h)
	if err != nil {
		return nil, 0, v.closedError(err)
	}
	if v.expired(&l.Needle) {
		return nil, 0, ErrNotFound
	}
	return &Blob{Layout: l, v: v, content: c, offset: offset}, uint32(offset / record.Alignment), nil
}

// verify checks the data's checksum unless that was done lately, and leaves the plain form in b.
func (v *Volume) verify(b *Blob, place uint32) error {
	now := v.cfg.Now()
	era := v.beginCheck(b.content, now)
	if crc, ok := b.content.verified.lookup(place, now); ok && record.ChecksumMatches(b.Checksum, crc) {
		b.Checksum = crc
		// The download gets its own minute. Otherwise all downloads that run when the entry expires would read the blob again.
		b.prove(proof{now, era, b.whole()})
		return nil
	}
	scratch := record.Scratch.Get().(*[]byte)
	defer record.Scratch.Put(scratch)
	crc, err := record.ChecksumRange(b.content.dat, b.DataOffset, b.DataLength, *scratch)
	if err != nil {
		return v.closedError(err)
	}
	if !record.ChecksumMatches(b.Checksum, crc) {
		return &CorruptError{Path: b.content.dat.Name(), Offset: b.offset, Reason: record.ErrChecksum.Error()}
	}
	b.Checksum = crc
	b.prove(proof{now, era, b.whole()})
	b.content.verified.add(place, era, verifiedEntry{crc, now})
	return nil
}

// closedError gives reads that meet a closed volume their kind.
func (v *Volume) closedError(err error) error {
	if err != nil && errors.Is(err, fs.ErrClosed) {
		return fmt.Errorf("volume %d: %w", v.id, ErrClosed)
	}
	return err
}
