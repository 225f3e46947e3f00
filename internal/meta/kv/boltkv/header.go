package boltkv

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"

	"weed/internal/meta/kv"
)

// header describes the whole file. It is stored twice, because no row can be verified without it.
type header struct {
	kv.Point        // of the last commit that is in the file
	salt     uint64 // part of all checksums, so that a user's value can't be mistaken for a row or a record
	tables   [kv.Tables]summary
}

// summary detects that a table has lost rows, or has outdated rows.
type summary struct {
	sum         uint64 // sum of the checksums of all rows
	first, last uint32 // the checksums of the first and the last key; 0 in an empty table
}

const headerBytes = 3*8 + kv.Tables*16 + 4

var headerKeys = [2]string{"header.1", "header.2"}

func newHeader() header {
	var salt [8]byte
	_, _ = rand.Read(salt[:]) // never fails
	return header{Point: kv.Point{LastID: 1}, salt: binary.BigEndian.Uint64(salt[:])}
}

func (h *header) encode() []byte {
	be := binary.BigEndian
	b := be.AppendUint64(be.AppendUint64(be.AppendUint64(make([]byte, 0, headerBytes), h.Position), h.LastID), h.salt)
	for _, t := range h.tables {
		b = be.AppendUint32(be.AppendUint32(be.AppendUint64(b, t.sum), t.first), t.last)
	}
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// findHeader returns the header in the file's root page, and the number of its intact copies. It searches the bytes, so that it also works in a page
// whose structure is damaged.
func findHeader(page []byte) (h header, copies int) {
	be := binary.BigEndian
	for _, key := range headerKeys {
		_, b, _ := bytes.Cut(page, []byte(key))
		if len(b) < headerBytes || crc32.Checksum(b[:headerBytes-4], castagnoli) != be.Uint32(b[headerBytes-4:]) {
			continue
		}
		copies++
		h.Position, h.LastID, h.salt = be.Uint64(b), be.Uint64(b[8:]), be.Uint64(b[16:])
		for i := range h.tables {
			t := b[24+16*i:]
			h.tables[i] = summary{sum: be.Uint64(t), first: be.Uint32(t[8:]), last: be.Uint32(t[12:])}
		}
	}
	return h, copies
}
