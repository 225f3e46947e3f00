package storage

import (
	"weed/storage/record"
)

// admit says whether a change may be appended at offset end of the file. For a delete it lays out the tombstone.
func (l *Log) admit(c *Change, end int64, noPuts error) error {
	c.Mate, c.ReplacedManifest = false, nil
	againstDisk := (*Log).admitAgainstDisk
	if l.v.ColumnState() != nil {
		if err := l.admitToColumn(c); err != nil {
			return err
		}
		againstDisk = (*Log).admitFragment
	}
	if err := l.v.denies(c.Delete || c.isRepair); err != nil && !l.v.hasHeadroom() { // admitSize decides on a volume that is only full
		return err
	}
	if noPuts != nil && !c.Delete {
		return noPuts
	}
	if before := l.inBatch[c.Needle.Key]; before != nil {
		switch {
		case c.Delete && (before.Delete || before.Needle.Cookie != c.Needle.Cookie):
			c.Mate = true
			return ErrNotFound
		case !before.Delete && before.Needle.Cookie != c.Needle.Cookie:
			c.Mate = true
			return ErrCookie
		case c.Delete:
			c.Size = before.contentSize()
			c.rec.EncodeDelete(l.v.superblock.Version, c.Needle, before.Needle.Checksum)
		default:
			c.ReplacedManifest = l.v.manifestOf(before)
		}
	} else if err := againstDisk(l, c); err != nil {
		return err
	}
	return l.admitSize(c, end)
}

// admitAgainstDisk compares a change with the needle that the index knows under its key.
func (l *Log) admitAgainstDisk(c *Change) error {
	loc, ok := l.v.index().Get(c.Needle.Key)
	if !ok {
		if c.Delete {
			return ErrNotFound
		}
		return nil
	}
	offset := int64(loc.Offset) * record.Alignment
	if c.lostAt != 0 {
		if offset != c.lostAt {
			return ErrNotFound
		}
		c.rec.EncodeDelete(l.v.superblock.Version, c.Needle, 0)
		return nil
	}
	if !c.Delete {
		return l.v.admitReplacement(c, offset, Size(loc.Size))
	}
	h, err := readHeaderOf(l.v.dat(), offset, c.Needle.Key, Size(loc.Size))
	switch {
	case err != nil:
		return err
	case h.Cookie != c.Needle.Cookie:
		return ErrNotFound
	case l.v.ColumnState() != nil:
		// A fragment neither expires nor is compressed, so the end of its record is not worth a second seek.
		c.rec.EncodeDelete(l.v.superblock.Version, c.Needle, record.UnknownChecksum)
		c.Size, err = record.ReadDataSize(l.v.dat(), offset, h)
		return err
	}
	old, err := record.ReadLayout(l.v.dat(), l.v.superblock.Version, offset, h)
	if err != nil {
		return err
	}
	if l.v.expired(&old.Needle) {
		return ErrNotFound
	}
	if c.Size, err = old.ContentSize(l.v.dat()); err != nil {
		return err
	}
	c.rec.EncodeDelete(l.v.superblock.Version, c.Needle, old.Checksum)
	return nil
}
