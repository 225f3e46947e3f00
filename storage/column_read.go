package storage

import (
	"errors"
	"iter"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/index"
	"weed/storage/record"
)

// Keys yields the live keys above after, up to until, in order. It reads only the index.
func (v *Volume) Keys(after, until blob.Key) iter.Seq2[blob.Key, index.Location] {
	return func(yield func(blob.Key, index.Location) bool) {
		if until > after && until-after == 1 {
			if at, ok := v.index().Get(until); ok {
				yield(until, at)
			}
			return
		}
		for key, at := range v.index().All() {
			if key > until || key > after && !yield(key, at) {
				return
			}
		}
	}
}

// OpenFragment is Open for another column, which knows no cookie. It checks the cookie and the pairs too, because they are copied.
// ErrCorrupt says that only this record is bad, and that the disk works.
func (v *Volume) OpenFragment(key blob.Key) (*Blob, error) {
	b, err := v.openWithOwnCookie(key)
	switch {
	case vfs.IsUnreadable(err) && v.ReadOnly()&CauseDisk == 0 && v.diskWorks():
		offset, _ := v.OffsetOf(key)
		return nil, &CorruptError{Path: v.base + ".dat", Offset: offset, Reason: err.Error()}
	case err != nil:
		return nil, err
	}
	offset := b.DataOffset - b.DataOffset%record.Alignment - record.HeaderSize
	_, sum := record.ReadSum(b.content.dat, v.superblock.Version, offset)
	row, known := v.RowAt(offset)
	if known && v.content.Load() == b.content && row.Sum.CRC() != 0 && sum != 0 && sum != row.Sum.CRC() {
		return nil, &CorruptError{Path: v.base + ".dat", Offset: offset, Reason: "the cookie or the pairs do not match the record's sum"}
	}
	return b, nil
}

func (v *Volume) openWithOwnCookie(key blob.Key) (*Blob, error) {
	cookie, _, err := v.CookieOf(key)
	if err != nil {
		return nil, v.closedError(err)
	}
	b, err := v.Open(key, cookie)
	if offset, live := v.OffsetOf(key); live && errors.Is(err, ErrNotFound) { // this must not pass for a delete
		return nil, &CorruptError{Path: v.base + ".dat", Offset: offset, Reason: "the record has changed while it was read"}
	}
	return b, err
}
