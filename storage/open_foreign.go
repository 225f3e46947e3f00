package storage

import (
	"bufio"
	"fmt"
	"io"
	"os"

	"weed/internal/blob"
	"weed/storage/idxfile"
	"weed/storage/index"
	"weed/storage/record"
)

// What is special about opening a volume that SeaweedFS has written.

// Foreign reports whether another program has made the volume.
func (v *Volume) Foreign() bool { return v.foreign }

// IdxRebuilt reports whether the index file did not fit the log when the volume was opened.
func (v *Volume) IdxRebuilt() bool { return v.idxRebuilt }

// compactedByOthers reports whether another program has compacted the log since m was written: the revision is higher, the index
// file fits the whole log, and the clean mark does not. After a flipped bit in the revision the mark still fits, and after a lost end
// the index file does not.
func (v *Volume) compactedByOthers(m *meta, datLength int64) bool {
	known := m.Revision
	if m.Origin != nil {
		known = m.Origin.Revision
	}
	if v.superblock.Revision <= known || m.Clean == nil {
		return false
	}
	idx, err := v.fs.OpenFile(v.base+".idx", os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer idx.Close()
	length, sizeErr := idx.Size()
	first := v.superblock.Length()
	markedEnd := first
	check := idxCheck{version: v.superblock.Version, firstNeedle: first, datLength: datLength, looseBytes: unknownLength}
	load, err := loadIdx(idxfile.File{Idx: idx, Length: length}, check, func(row *idxfile.Row) {
		if row.Number < m.Clean.IdxBytes/idxfile.EntrySize {
			markedEnd = max(markedEnd, row.End(v.superblock.Version))
		}
	})
	markFits := markedEnd == m.Clean.DatBytes || m.Clean.IdxBytes == 0 && datLength >= m.Clean.DatBytes // of an index file that was rebuilt
	return sizeErr == nil && err == nil && !load.rejected && load.logEnd == datLength && !markFits
}

// vacuumCookie is that of the tombstones which SeaweedFS's vacuum writes.
const vacuumCookie = 0x12345678

// looksEmpty reports whether a record of size 0 may be an empty blob of SeaweedFS. Its tombstones have the checksum of what they
// delete, or no cookie of a client. The one of an empty blob has neither, so it must also be the first record of its key.
func looksEmpty(n *Needle) bool { return n.Cookie != 0 && n.Cookie != vacuumCookie && n.Checksum == 0 }

// wideEntrySize is that of an index entry with a fifth byte of the offset, the highest, after the other four.
const wideEntrySize = idxfile.EntrySize + 1

// stretchBytes is how much of a log one index covers. It has no offset 0, so a record at a border belongs to the stretch before.
const stretchBytes = MaxVolumeSizeBytes - record.Alignment

// openWide opens a log that is longer than MaxVolumeSizeBytes, to be read only. Each stretch gets an index of its own.
func (r *recovery) openWide(datLength int64) (err error) {
	v := r.v
	if r.idx.Idx, err = v.fs.OpenFile(v.base+".idx", os.O_RDONLY, 0); err != nil {
		return fmt.Errorf("a log of more than 32 GiB needs its index file: %w", err)
	}
	loaders := make([]*index.Loader, datLength/stretchBytes+1)
	for i := range loaders {
		loaders[i] = index.NewLoader()
	}
	entries := bufio.NewReaderSize(io.NewSectionReader(r.idx.Idx, 0, unknownLength), 64<<10)
	var b [wideEntrySize]byte
	for at := int64(0); ; at += wideEntrySize {
		if _, err = io.ReadFull(entries, b[:]); err == io.EOF && at > 0 {
			break
		}
		high := int64(b[12])
		e := idxfile.Parse(append(b[:12], b[13:]...))
		offset := high*MaxVolumeSizeBytes + e.At()
		if err != nil || high*MaxVolumeSizeBytes+e.End(v.superblock.Version) > datLength {
			return &CorruptError{Path: r.idx.Idx.Name(), Offset: at, Reason: "this is no entry of a log of more than 32 GiB"}
		}
		for i, loader := range loaders {
			if int64(i) == (offset-1)/stretchBytes && e.Size >= 0 && offset != 0 {
				loader.Put(e.Key, index.Location{Offset: uint32((offset - int64(i)*stretchBytes) / record.Alignment), Size: uint32(e.Size)})
			} else {
				loader.Delete(e.Key)
			}
		}
	}
	c := &content{dat: v.dat(), origin: Origin{Revision: v.superblock.Revision}}
	for _, loader := range loaders {
		m, _ := loader.Map()
		c.beyond = append(c.beyond, m)
	}
	c.index, c.beyond = c.beyond[0], c.beyond[1:]
	v.content.Store(c)
	v.foreign, v.superblock.Placement = true, blob.Placement{} // no other server could take a copy
	v.readOnly.set(CauseFiles, true)
	r.idx.Dat, r.idx.Super, r.idx.ReadOnly, r.end = v.dat(), v.superblock, true, datLength
	v.setLength(datLength)
	return nil
}

// find returns the place in bytes and the size of a live record.
func (c *content) find(key blob.Key) (offset int64, size Size, ok bool) {
	loc, ok := c.index.Get(key)
	for i := 0; !ok && i < len(c.beyond); i++ {
		loc, ok = c.beyond[i].Get(key)
		offset += stretchBytes
	}
	return offset + int64(loc.Offset)*record.Alignment, Size(loc.Size), ok
}
