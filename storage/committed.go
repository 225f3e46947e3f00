package storage

import (
	"os"

	"weed/storage/idxfile"
	"weed/storage/record"
)

// CommittedFrom reports whether the files prove that a record from an offset of the file on was committed. After a crash, the last batch
// of a log may or may not have been committed. What can't be read proves nothing.
func (v *Volume) CommittedFrom(offset int64) bool {
	c, end := v.content.Load(), v.SizeBytes()
	if offset >= end {
		return false
	}
	if endWasPublished(v, c, end) {
		return true
	}
	// A writer appends a batch only when the batch before it is committed.
	var first uint64
	for at, n := offset, 0; at < end && n <= MaxBatch; n++ {
		l, err := v.latestAt(c, at)
		if err != nil {
			return false
		}
		if batch := l.AppendAtNs &^ record.BatchMask; n == 0 {
			first = batch
		} else if batch != first {
			return true
		}
		at += l.Length
	}
	return false
}

// endWasPublished reports whether Log.Publish wrote the index entry of the last record. Entries that a recovery writes have secondhand sums.
func endWasPublished(v *Volume, c *content, end int64) bool {
	idx, err := v.fs.OpenFile(v.base+".idx", os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer idx.Close()
	length, err := idx.Size()
	if err != nil || length < idxfile.EntrySize {
		return false
	}
	rows := idxfile.File{Idx: idx, Length: length, Dat: c.dat, Super: v.superblock, FS: v.fs, CRCName: v.base + ".crc"}.Read(length/idxfile.EntrySize - 1)
	return rows.Next() && rows.Row.State == idxfile.Sealed && rows.Row.End(v.superblock.Version) == end &&
		rows.Row.Sum.CRC() != 0 && rows.Row.Sum&record.Secondhand == 0
}
