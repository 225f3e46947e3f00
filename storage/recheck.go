package storage

import (
	"errors"
	"io"
	"os"
	"time"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// proof says when the data of a Blob was last verified.
type proof struct {
	at   time.Time
	era  uint64 // see verifiedSet
	part Part   // that was verified
}

// prove notes a verification. Repairs before it don't matter.
func (b *Blob) prove(p proof) {
	b.proof = p
	b.patched.Store(false)
}

// whole returns the part with all data, once Checksum has its plain form.
func (b *Blob) whole() Part { return Part{Length: b.DataLength, SumAfter: b.Checksum} }

// Recheck returns an error if the bytes that were read since Open or OpenPart may be wrong. A download calls it before its last bytes.
// It reads the data again only if another program has written to the file, or if the verification has expired.
// own is the download's descriptor from File, or nil.
func (b *Blob) Recheck(own *os.File) error {
	c := b.content
	if b.DataOffset < shardedEnd(c.dat) { // each read of a shard verifies its blocks
		return nil
	}
	now := b.v.cfg.Now()
	era := b.v.beginCheck(c, now)
	var err error
	if era != b.proof.era || now.Sub(b.proof.at) >= verifiedFor {
		if err = b.checkPart(c.dat, b.proof.part); errors.Is(err, ErrClosed) && own != nil { // a download outlasts the move of its volume
			err = b.checkPart(readThrough{c.dat, own}, b.proof.part)
		}
	}
	switch {
	case err != nil:
		c.verified.void()
		return err
	case b.patched.Load(): // the data is intact now, and was not before
		return &CorruptError{Path: c.dat.Name(), Offset: b.offset, Reason: "the blob was repaired while it was being read"}
	}
	return nil
}

// checkPart reads a part of the data, and compares its checksum.
func (b *Blob) checkPart(dat vfs.File, part Part) error {
	scratch := record.Scratch.Get().(*[]byte)
	defer record.Scratch.Put(scratch)
	vfs.Load(dat, b.DataOffset+part.Offset, min(part.Length, loadMostBytes))
	sum, err := record.ChecksumRange(dat, b.DataOffset+part.Offset, part.Length, *scratch)
	if err == nil && !part.has(sum) {
		return &CorruptError{Path: dat.Name(), Offset: b.offset, Reason: record.ErrChecksum.Error()}
	}
	return b.v.closedError(err)
}

// readThrough reads a closed file through another descriptor.
type readThrough struct {
	vfs.File
	open io.ReaderAt
}

func (r readThrough) ReadAt(p []byte, offset int64) (int, error) { return r.open.ReadAt(p, offset) }

// notePatch marks the open blobs whose data a repair is about to change.
func (rs *readers) notePatch(revision uint16, from, to int64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.all {
		if b := r.blob.Value(); b != nil && b.content.origin.Revision == revision && b.DataOffset < to && from < b.DataOffset+b.DataLength {
			b.patched.Store(true)
		}
	}
}
