package storage

import (
	"errors"
	"io"
	"os"
	"sync"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// maxSuspects bounds the damage that waits for Suspects. A scrub finds the rest.
const maxSuspects = 1024

// suspects is the damage that has shown while a log was opened or appended to.
type suspects struct {
	mu     sync.Mutex
	damage []Damage
}

func (s *suspects) noteDamage(found ...Damage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.damage = append(s.damage, found[:min(len(found), maxSuspects-len(s.damage))]...)
}

// WholeCopy is the offset of a Damage that no record can repair: the files have to be written again. See Store.BeginMove.
const WholeCopy = 0

// HasSuspects reports whether Suspects has any work. It does not touch the disk.
func (v *Volume) HasSuspects() bool {
	c := v.content.Load()
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.damage) > 0 || len(vfs.BadPagesOf(onDisk(c.dat))) > 0
}

// Suspects returns the damage that has shown since the last call, and the records in the pages that the disk is known to fail. It reads
// nothing if there is none, and never reads those pages.
func (v *Volume) Suspects() []Damage {
	c := v.content.Load()
	c.mu.Lock()
	found := c.damage
	c.damage = nil
	c.mu.Unlock()
	for _, page := range vfs.BadPagesOf(onDisk(c.dat)) {
		at := page.Offset
		if coded, ok := c.dat.(*codedFile); ok {
			at += coded.code.End() - HeadBytes(coded.code)
		}
		if page.Stays || at < shardedEnd(c.dat) {
			found = append(found, Damage{Offset: WholeCopy, Reason: "a sector can't be repaired in place"})
			continue
		}
		_ = v.rowsBetween(c, at, at+vfs.PageBytes, func(row idxfile.Row) error { // the next call tries again
			found = append(found, Damage{Offset: row.At(), Length: row.End(v.superblock.Version) - row.At(), Reason: "a sector can't be read"})
			return nil
		})
	}
	return found
}

// KeyAt returns the key of the record that begins at an offset, which may be damaged.
func (v *Volume) KeyAt(offset int64) (key blob.Key, ok bool) {
	if row, ok := v.RowAt(offset); ok {
		return row.Key, true
	}
	place := uint64(offset / record.Alignment)
	for key := range v.index().ByOffset(place, place+1) {
		return key, true
	}
	return 0, false
}

// superblockOf returns the superblock that a log should have now.
func (v *Volume) superblockOf(c *content) Superblock {
	super := v.superblock
	super.Placement, super.Revision = v.Placement(), c.origin.Revision
	return super
}

// CheckFrame reads from the disk all that a copy has besides its records. It writes `.meta` again if that is damaged. A *CorruptError says
// that the whole copy has to be written again.
func (s *Snapshot) CheckFrame(pace Pace) error {
	v := s.v
	if _, err := readMeta(coldFS{v.fs}, v.base+".meta"); errors.Is(err, ErrCorrupt) && v.Unwritable() == nil {
		v.cfg.Logger.Warn("a damaged file is written again", "volume", v.id, "error", err)
		if err := v.changeMeta(func(*meta) bool { return true }); err != nil {
			return err
		}
	}
	err := s.checkHead(pace)
	for _, extension := range []string{".idx", ".crc"} {
		if err == nil {
			err = v.readThrough(extension, pace)
		}
	}
	if vfs.IsUnreadable(err) {
		return &CorruptError{Path: v.base, Offset: WholeCopy, Reason: err.Error()}
	}
	return err
}

func (s *Snapshot) checkHead(pace Pace) error {
	if own := s.v.ColumnState(); own != nil && !own.Twin {
		return s.checkColumn(own.Column)
	}
	coded, ok := s.Dat.(*codedFile)
	if !ok {
		_, err := record.ReadSuperblock(s.Dat)
		if vfs.IsUnreadable(err) && s.End > s.Super.Length() {
			return nil // the first record has the same damage, and its repair writes the page
		}
		return err
	}
	head := &codedFile{File: &record.ColdFile{File: coded.File, Pace: pace}, code: coded.code}
	vfs.Uncache(coded.File, 0, 0)
	if _, err := erasure.ReadHeader(head.File); errors.Is(err, erasure.ErrDamaged) {
		return &CorruptError{Path: coded.Name(), Offset: WholeCopy, Reason: err.Error()}
	} else if err != nil {
		return err
	}
	return head.entries(s.Super.Version, func(idxfile.Entry) {})
}

// readThrough reads one of the volume's files from the disk, if it has that file.
func (v *Volume) readThrough(extension string, pace Pace) error {
	f, err := v.fs.OpenFile(v.base+extension, os.O_RDONLY, 0)
	if err != nil {
		return ignoreMissing(err)
	}
	defer f.Close()
	// A page that was just repaired stays in the cache until it is written, and would hide a sector that stays bad.
	_ = vfs.WriteBack(f, 0, 0) // the reads show what the disk has
	vfs.Uncache(f, 0, 0)
	size, err := f.Size()
	buf := make([]byte, min(size, record.WindowSize))
	for at := int64(0); at < size && err == nil; at += record.WindowSize {
		if _, err = f.ReadAt(buf[:min(size-at, record.WindowSize)], at); err == nil && pace != nil && at+record.WindowSize < size {
			err = pace(record.WindowSize) // a short file is not worth a wait
		}
	}
	if err == io.EOF { // it was truncated meanwhile
		return nil
	}
	return err
}

// coldFS opens files without what the page cache has of them.
type coldFS struct{ vfs.FS }

func (c coldFS) OpenFile(name string, flag int, perm os.FileMode) (vfs.File, error) {
	f, err := c.FS.OpenFile(name, flag, perm)
	if err == nil {
		vfs.Uncache(f, 0, 0)
	}
	return f, err
}
