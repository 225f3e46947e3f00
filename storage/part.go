package storage

import (
	"errors"
	"hash/crc32"
	"weak"

	"weed/internal/blob"
	"weed/internal/crcmath"
	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// A Part is a range of a blob's data, with the CRC32-C of all data before its beginning and before its end.
type Part struct {
	Offset, Length      int64
	SumBefore, SumAfter uint32
}

// has reports whether sum is the CRC32-C of the part's own bytes.
func (p Part) has(sum uint32) bool {
	field := crcmath.New(32, crc32.Castagnoli)
	return uint32(field.Times(field.Shift(p.Length), uint64(p.SumBefore)))^sum == p.SumAfter
}

// OpenPart is Open that verifies only the part which choose returns. The caller must send no other bytes. If choose has no part, or the
// part has another checksum, the whole data decides.
func (v *Volume) OpenPart(key blob.Key, cookie blob.Cookie, choose func(*Blob) (Part, bool)) (*Blob, error) {
	c := v.content.Load()
	offset, size, live := c.find(key)
	if live && vfs.Spins(c.dat) { // the record costs about as much as the seeks to its two ends and the part, and the next part is free
		vfs.Load(c.dat, offset, min(record.LengthOf(v.superblock.Version, size), loadFirstBytes))
	}
	b, place, err := v.stat(key, cookie)
	if err != nil {
		return nil, err
	}
	v.readers.add(reader{dataOffset: b.DataOffset, blob: weak.Make(b)})
	part, ok := choose(b)
	if offset, _, live = b.content.find(key); !ok || !live || uint32(offset/record.Alignment) != place {
		return v.Open(key, cookie)
	}
	now := v.cfg.Now()
	era := v.beginCheck(b.content, now)
	if err = b.checkPart(b.content.dat, part); errors.Is(err, ErrCorrupt) {
		// Open would not do here: it may rely on a verification from before this damage.
		part = b.whole()
		err = b.checkPart(b.content.dat, part)
	}
	if err != nil {
		return nil, err
	}
	b.prove(proof{now, era, part})
	return b, nil
}
