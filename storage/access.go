package storage

import (
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// Get reads a needle and verifies its checksum. The needle's slices lie in the returned buffer, which is
// scratch if that is large enough; hand it in again to save an allocation.
//
// Errors: ErrNotFound (absent, deleted, expired, or a wrong cookie), *CorruptError, ErrClosed, or the disk's.
func (v *Volume) Get(key blob.Key, cookie blob.Cookie, scratch []byte) (n Needle, buf []byte, err error) {
	c := v.content.Load()
	offset, size, ok := c.find(key)
	if !ok {
		return n, scratch, v.absent(key)
	}
	length := record.HeaderSize + int64(size) + record.TrailerLength(v.superblock.Version)
	buf = scratch[:cap(scratch)]
	if int64(len(buf)) < length {
		buf = make([]byte, length)
	}
	b := buf[:length]
	if err := record.ReadFull(c.dat, b, offset); err != nil {
		return n, buf, v.closedError(err)
	}
	switch h := record.ParseHeader(b); {
	case h.Key != key || h.Size != size:
		return n, buf, &CorruptError{Path: c.dat.Name(), Offset: offset, Reason: record.ErrOther.Error()}
	case h.Cookie == record.UnknownCookie && record.IsMarked(v.superblock.Version, b): // Decode reports it
	case h.Cookie != cookie: // before the checksum, so that damage tells a stranger nothing
		return n, buf, ErrNotFound
	}
	if err := record.Decode(&n, v.superblock.Version, b); err != nil {
		return n, buf, &CorruptError{Path: c.dat.Name(), Offset: offset, Reason: err.Error()}
	}
	if v.expired(&n) {
		return Needle{}, buf, ErrNotFound
	}
	return n, buf, nil
}

// SizeOf returns the size field of the needle under key: the length in bytes of its data and attributes as
// stored. It costs no disk access, so that a reader can choose between Get and Open.
func (v *Volume) SizeOf(key blob.Key) (Size, bool) {
	_, size, ok := v.content.Load().find(key)
	return size, ok
}

func (v *Volume) expired(n *Needle) bool {
	end, expires := v.expiryOf(n)
	return expires && !v.cfg.Cutoff().Before(end)
}

// ExpiredAt says whether a needle's time to live is over. It counts from the append, or in volumes that do
// not know that, from the last modification.
func (v *Volume) ExpiredAt(n *Needle, now time.Time) bool {
	end, expires := v.expiryOf(n)
	return expires && !now.Before(end)
}

func (v *Volume) expiryOf(n *Needle) (end time.Time, expires bool) {
	ttl := n.TTL
	if ttl.IsZero() {
		ttl = v.superblock.TTL
	}
	switch {
	case ttl.IsZero(), n.AppendAtNs == 0 && n.LastModified == 0:
		return end, false
	case n.AppendAtNs != 0:
		return time.Unix(0, int64(n.AppendAtNs)).Add(ttl.Duration()), true
	}
	return time.Unix(n.LastModified, 0).Add(ttl.Duration()), true
}

// OffsetOf returns where in the log the live needle under key begins, in bytes.
func (v *Volume) OffsetOf(key blob.Key) (int64, bool) {
	offset, _, ok := v.content.Load().find(key)
	return offset, ok
}

// CookieOf returns the cookie of the live needle under key, as the disk has it.
func (v *Volume) CookieOf(key blob.Key) (cookie blob.Cookie, live bool, err error) {
	c := v.content.Load()
	offset, _, live := c.find(key)
	if !live {
		return 0, false, nil
	}
	h, err := record.ReadHeader(c.dat, offset)
	return h.Cookie, true, err
}

// SumWithCookie returns the sum that the record at an offset would have with another cookie, 0 if that is not known.
func (v *Volume) SumWithCookie(offset int64, cookie blob.Cookie) record.Sum {
	return record.SumWithCookie(v.dat(), v.superblock.Version, offset, cookie)
}

// readHeaderOf reads a header that must have the key and the size that the index says.
func readHeaderOf(f vfs.File, offset int64, key blob.Key, size Size) (record.Header, error) {
	h, err := record.ReadHeader(f, offset)
	if err == nil && (h.Key != key || h.Size != size) {
		err = &CorruptError{Path: f.Name(), Offset: offset, Reason: record.ErrOther.Error()}
	}
	if err == nil && h.Cookie == record.UnknownCookie && size > 0 {
		if b := make([]byte, record.MarkSize); record.ReadFull(f, b, offset) == nil && record.IsMarked(CurrentVersion, b) {
			err = &CorruptError{Path: f.Name(), Offset: offset, Reason: record.ErrMarked.Error()}
		}
	}
	return h, err
}
