package storage

import (
	"bytes"
	"compress/gzip"
	"io"
	"sync"
	"weak"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// This file detects that a put replaces a chunk manifest, whose chunks the caller then has to delete.
//
// The manifest flag is stored after the data, so reading it would cost every replacement a second seek. But a replacement already reads
// the header of the old record, to compare the cookie. That one read is extended to frontBytes. It then contains either the whole
// record, or enough data to tell whether the record can be a manifest.

// frontBytes is enough for the fields that precede the list of chunks in a manifest.
const frontBytes = 4 << 10

// front is the beginning of a record, and the memory to inspect it.
type front struct {
	stored, inflated [frontBytes]byte
	compressed       bytes.Reader
	gzip             gzip.Reader
}

var fronts = sync.Pool{New: func() any { return new(front) }}

// admitReplacement checks the cookie of a put against the record that it replaces, and sets c.ReplacedManifest.
func (v *Volume) admitReplacement(c *Change, offset int64, size Size) error {
	f := fronts.Get().(*front)
	defer fronts.Put(f)
	content, version := v.content.Load(), v.superblock.Version
	length := record.HeaderSize + int64(size) + record.TrailerLength(version)
	b := f.stored[:min(length, frontBytes)]
	expected := record.Header{Cookie: c.Needle.Cookie, Key: c.Needle.Key, Size: size}
	if record.ReadFull(content.dat, b, offset) != nil || record.ParseHeader(b) != expected || expected.Cookie == record.UnknownCookie {
		// Only the header decides, because a blob with damaged data can still be replaced.
		return checkCookie(content.dat, offset, expected)
	}
	if length <= frontBytes {
		var old Needle
		if record.Decode(&old, version, b) != nil || !old.Manifest {
			return nil
		}
	} else if !f.mayListChunks(b[record.HeaderSize+4:]) {
		return nil
	}
	// A delete does not follow an expired manifest either.
	if old, err := record.ReadLayout(content.dat, version, offset, expected); err == nil && old.Manifest && !v.expired(&old.Needle) {
		c.ReplacedManifest = v.openReplaced(offset, old)
	}
	return nil
}

// checkCookie returns ErrCookie if the record at an offset has another cookie than expected.
func checkCookie(dat vfs.File, offset int64, expected record.Header) error {
	h, err := readHeaderOf(dat, offset, expected.Key, expected.Size)
	if err == nil && h.Cookie != expected.Cookie {
		return ErrCookie
	}
	return err
}

// mayListChunks reports whether the beginning of a blob's data, which may be compressed, has the key of a manifest's list.
func (f *front) mayListChunks(data []byte) bool {
	if f.compressed.Reset(data); f.gzip.Reset(&f.compressed) == nil {
		n, _ := io.ReadFull(&f.gzip, f.inflated[:]) // the stream is incomplete, so an error is expected
		data = f.inflated[:n]
	}
	return bytes.Contains(data, []byte(`"chunks"`))
}

// manifestOf returns the manifest that an earlier change of the current batch writes, or nil if it writes something else.
func (v *Volume) manifestOf(c *Change) *Blob {
	if c.Delete || !c.Needle.Manifest {
		return nil
	}
	offset := c.offset - v.Origin().Skipped
	return v.openReplaced(offset, record.Layout{
		// The slices of the needle belong to its writer, who reuses them.
		Needle:     Needle{Key: c.Needle.Key, Cookie: c.Needle.Cookie, Manifest: true, Gzipped: c.Needle.Gzipped},
		DataOffset: offset + int64(c.rec.PrefixN), DataLength: int64(len(c.Needle.Data)),
	})
}

// openReplaced returns a Blob that stays readable after the index has dropped its record.
func (v *Volume) openReplaced(offset int64, l record.Layout) *Blob {
	b := &Blob{Layout: l, v: v, content: v.content.Load(), offset: offset}
	v.readers.add(reader{revision: b.content.origin.Revision, dataOffset: b.DataOffset, blob: weak.Make(b)})
	return b
}
