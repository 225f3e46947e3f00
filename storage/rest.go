package storage

import (
	"fmt"

	"weed/internal/blob"
	"weed/storage/record"
)

// RestBlock is a run of records in a log, with the checksum of what is no data in them.
type RestBlock struct {
	Number         int   // of the run, from the beginning of the log on
	Records        int   // in it
	Offset, Length int64 // of the run in the log's file, in bytes
	Sum            uint32
	Doubted        bool   // Sum was made of what was found after a crash
	Here           uint32 // what Sum would have to be for the bytes that are there

	of *sums // of the log that it is about
}

// RestSum returns what is known of the sum of a run: Sum, 0 for nothing, Doubted, and Here for the bytes that are there from
// the offset on.
func (v *Volume) RestSum(b *RestBlock) error {
	v.lookUpRest(b)
	b.Here = record.FirstRest
	var rest []byte
	for at, i := b.Offset, 0; i < b.Records; i++ {
		var length int64
		var err error
		if rest, length, err = record.ReadRest(v.dat(), v.superblock.Version, at, rest[:0]); err != nil {
			return v.closedError(err)
		}
		b.Here = record.FoldRest(b.Here, record.Known(Checksum(rest)))
		at += length
	}
	return nil
}

// lookUpRest notes what is known of a run.
func (v *Volume) lookUpRest(b *RestBlock) {
	b.Sum, b.Doubted, b.of = 0, false, v.sums.Load()
	if b.of != nil {
		b.Sum, b.Doubted = b.of.rests(b.Number, b.Records)
	}
}

// KeepRestSum takes down what the sum of a run is, because all copies agree on it. It does nothing if the log is another
// one by now.
func (v *Volume) KeepRestSum(b RestBlock) {
	if s := v.sums.Load(); s != nil && s == b.of {
		s.learn(b.Number, b.Records, b.Sum)
	}
}

// MendRest replaces what is no data in a run of records by what another copy has there, durably, if that has the sum
// of the run, and corrects the index where that had believed a damaged header. It returns the number of records that were
// changed. Errors: ErrUnfit, those of from, ErrCompacting, ErrCompacted when the log is replaced, or cut, meanwhile,
// ErrClosed, or the disk's.
func (v *Volume) MendRest(b RestBlock, from Source) (changed int, err error) {
	m := mending{v: v, content: v.content.Load(), offset: b.Offset, end: b.Offset + b.Length}
	dat := m.content.dat
	other := newPieces(dat.Name(), from, b.Offset, b.Length)
	type part struct {
		at    int64
		bytes []byte
	}
	type found struct {
		at     int64
		header record.Header
	}
	var parts []part
	var headers []found // that change
	sum, at := uint32(record.FirstRest), b.Offset
	var here, there []byte
	for range b.Records {
		var length, same int64
		if here, length, err = record.ReadRest(dat, v.superblock.Version, at, here[:0]); err != nil {
			return 0, v.closedError(err)
		}
		if at+length > m.end {
			return 0, ErrUnfit
		}
		if there, same, err = record.ReadRest(other, v.superblock.Version, at, nil); err != nil {
			return 0, err
		}
		if same != length || len(here) != len(there) {
			return 0, ErrUnfit
		}
		if string(here) != string(there) {
			head, _, _ := record.RestEnds(v.superblock.Version, there[:min(len(there), record.HeaderSize+4)])
			tail := int64(len(there)) - head
			parts = append(parts, part{at, there[:head]}, part{at + length - tail, there[head:]})
			if h := record.ParseHeader(there); h != record.ParseHeader(here) {
				headers = append(headers, found{at, h})
			}
			changed++
		}
		sum = record.FoldRest(sum, record.Known(Checksum(there)))
		at += length
	}
	if sum != b.Sum {
		return 0, ErrUnfit
	}
	// First: what a crash leaves then still has another sum, and is mended again.
	for _, r := range headers {
		if err := v.correctIndex(m.content, r.at, r.header); err != nil {
			return 0, fmt.Errorf("correct the index at byte %d: %w", r.at, err)
		}
	}
	for _, p := range parts {
		if err := m.write(p.bytes, p.at); err != nil {
			return 0, v.closedError(err)
		}
	}
	if changed == 0 {
		return 0, nil
	}
	return changed, v.log.Sync()
}

// CookieDiffers reports whether there is a needle under key, with another cookie, and where in the log's file.
func (v *Volume) CookieDiffers(key blob.Key, cookie blob.Cookie) (offset int64, differs bool) {
	c := v.content.Load()
	loc, ok := c.index.Get(key)
	if !ok {
		return 0, false
	}
	offset = int64(loc.Offset) * record.Alignment
	var b [record.HeaderSize]byte
	if err := record.ReadFull(c.dat, b[:], offset); err != nil {
		return 0, false
	}
	h := record.ParseHeader(b[:])
	return offset, h.Key == key && h.Cookie != cookie
}

// HasCookie reports whether another copy has a needle of a key and a cookie at an offset of its file.
func HasCookie(from Source, offset int64, key blob.Key, cookie blob.Cookie) (bool, error) {
	var b [record.HeaderSize]byte
	if err := from(b[:], offset); err != nil {
		return false, err
	}
	h := record.ParseHeader(b[:])
	return h.Key == key && h.Cookie == cookie, nil
}
