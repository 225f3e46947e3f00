package storage

import (
	"fmt"

	"weed/internal/blob"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// Change is a put or a delete on its way into a log.
type Change struct {
	Needle *Needle
	Delete bool
	Begun  bool  // the upload began while the volume took new keys: see Volume.WasOpen
	Size   int64 // content length in bytes of what a delete removes; set by Log.Append
	Err    error // why Log.Append has refused it
	// Mate says that Err follows from another change of the same batch. If that one is taken back, it is no reason any more.
	Mate bool
	// ReplacedManifest is the chunk manifest that a put replaces, or nil. Log.Append sets it. Its data can be read once the put is committed.
	ReplacedManifest *Blob

	forColumn, isRepair bool // see ForColumn
	refusal             error

	lostAt int64 // see GiveUp
	rec    record.Encoded
	entry  idxfile.Entry
	offset int64 // of its record in the log, since it was appended first
}

// PreparePut lays a put out for an Append. n and what it points to must not change until that is over. Its errors:
// ErrTooLarge, or fs.ErrInvalid.
func (v *Volume) PreparePut(c *Change, n *Needle) error {
	n.Checksum = Checksum(n.Data)
	c.Needle = n
	if err := c.rec.EncodePut(v.superblock.Version, n); err != nil {
		return fmt.Errorf("put into volume %d: %w", v.id, err)
	}
	return nil
}

// PrepareDelete lays a delete out for an Append.
func (v *Volume) PrepareDelete(c *Change, key blob.Key, cookie blob.Cookie) {
	c.Needle, c.Delete = &Needle{Key: key, Cookie: cookie}, true
	c.rec.Length = record.LengthOf(v.superblock.Version, 0)
}

// GiveUp turns a prepared delete into one that reads nothing, for a blob that is lost. It takes effect only while the
// blob's record begins at an offset of the file.
func (c *Change) GiveUp(offset int64) { c.lostAt = offset }

// Clear lets go of what a change refers to, but for memory that the next one can use.
func (c *Change) Clear() {
	suffix := c.rec.Suffix[:0]
	if cap(suffix) > 4<<10 {
		suffix = nil
	}
	*c = Change{rec: record.Encoded{Suffix: suffix}}
}

// Length returns how many bytes of the log the change takes.
func (c *Change) Length() int64 { return c.rec.Length }

// AppendPieces appends the memory that holds the record of a change that was appended. The data is not copied.
func (c *Change) AppendPieces(dst [][]byte) [][]byte {
	return append(dst, c.rec.Prefix[:c.rec.PrefixN], c.rec.Data, c.rec.Suffix)
}

// End returns the offset after its record in the log, where that was appended last.
func (c *Change) End() int64 { return c.offset + c.rec.Length }

// Appended reports whether it was ever in the log, so that other servers may have it.
func (c *Change) Appended() bool { return c.offset != 0 }

// contentSize is record.Layout.ContentSize for a put that is not on disk yet.
func (c *Change) contentSize() int64 { return ContentSize(c.Needle.Data, c.Needle.Gzipped) }
