package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// A Move brings a volume into another directory of its store. It only reads the old directory until the new files are durable, so it also
// saves volumes from a disk that has turned read-only.
//
//  1. Copy copies the published part of the log under temporary names, while the volume takes writes.
//  2. The volume's writer ends. Finish copies the rest, gives the files their names as one, and removes the old files.
//
// Reads continue in the old log all the time. A crash at the end of step 2 leaves the volume in both directories, with the same bytes.
//
// A move into the volume's own directory gives the volume new files, and so new sectors. Damaged records are copied as lost: see SalvageLog.
type Move struct {
	s       *Store
	v       *Volume
	content *content // the log that is copied. A compaction or a truncation replaces it
	source  vfs.File // reads that log
	dir     int
	to      Files
	copied  int64     // up to this offset of the log's file, as a plain copy has it
	marked  *suspects // the records that were copied as lost
	gaps    *[]gap    // see AcceptGaps; a pointer, because the released type is comparable
}

const moveChunkBytes = 1 << 20

// BeginMove prepares to move a volume into the directory with this ordinal. Abort must follow, unless Finish succeeds.
func (s *Store) BeginMove(v *Volume, dir int, own Identity) (*Move, error) {
	d, status := s.dirs[dir], s.Directories()[dir]
	disk := d.writable()
	stays := path.Clean(d.Path) == v.Directory()
	if stays { // the old files free as much as the new files take, so the reserve may be used
		status.FreeSlots, status.SpareBytes = 1, status.CopyBytes
	}
	switch {
	case v.HasAside() && !stays || v.LostEnd():
		return nil, fmt.Errorf("%w: it has lost the end of its log: volume.list shows what to do", ErrReadOnly)
	case disk == nil || status.FreeSlots == 0:
		return nil, fmt.Errorf("%w in %s", ErrNoSlot, d.Path)
	case status.SpareBytes < uint64(v.StoredBytes()):
		return nil, &NoRoomError{Dir: d.Path, NeedBytes: v.StoredBytes(), RoomBytes: int64(status.SpareBytes)}
	}
	m := &Move{gaps: new([]gap), s: s, v: v, content: v.content.Load(), dir: dir, to: Files{disk, d.Path, v.collection, v.id}}
	m.source, m.marked = m.content.dat, new(suspects)
	if _, err := disk.Stat(m.to.Base() + ".dat"); !stays && !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(fmt.Errorf("%w as %s.dat, which is not served: remove its files if it is an old copy", ErrVolumeExists, m.to.Base()), err)
	}
	if _, coded := v.Coding(); coded && !stays {
		if err := d.holdShards(disk, own); err != nil {
			return nil, err
		}
	}
	if v.ColumnState() != nil {
		if err := d.holdColumns(disk); err != nil {
			return nil, err
		}
	}
	return m, m.to.Partial().Remove()
}

// FillFrom has the move take the pages that it can't read from the other copies. others fails with EIO where they can't read them either.
func (m *Move) FillFrom(others io.ReaderAt) { m.source = filledFile{m.content.dat, others} }

type filledFile struct {
	vfs.File
	others io.ReaderAt
}

func (f filledFile) ReadAt(p []byte, offset int64) (int, error) {
	n, bad, err := vfs.ReadAround(f.File, p, offset)
	for _, page := range bad {
		from, to := max(page-offset, 0), min(page+vfs.PageBytes-offset, int64(n))
		if _, err := f.others.ReadAt(p[from:to], offset+from); err != nil {
			return int(from), err
		}
	}
	return n, err
}

// StoredBytes returns the part of the log's size that is on this disk, and not in shards.
func (v *Volume) StoredBytes() int64 { return max(v.SizeBytes()-v.readOnly.shardedBytes.Load(), 0) }

// Copy copies what is published, and returns how many bytes that were. It may be repeated.
func (m *Move) Copy(ctx context.Context) (int64, error) {
	return m.CopyInTurns(func(string, int) error { return ctx.Err() })
}

// CopyInTurns is Copy. It calls turn, also concurrently, before the disk of a directory reads or writes so many bytes. An error of turn ends it.
func (m *Move) CopyInTurns(turn func(dir string, n int) error) (int64, error) {
	before, end := m.copied, m.v.SizeBytes()
	err := m.copyLog(end, turn)
	return max(m.copied-max(before, shardedEnd(m.content.dat)), 0), record.DiskError(err)
}

// copyLog copies the log up to an offset.
func (m *Move) copyLog(end int64, turn func(dir string, n int) error) error {
	shift := int64(0)
	if coded, ok := m.content.dat.(*codedFile); ok {
		if m.copied == 0 {
			if err := m.writeHead(coded); err != nil {
				return err
			}
			m.copied = coded.code.End()
		}
		shift = coded.place(m.copied) - m.copied
	}
	err := m.copy(".dat", m.copied+shift, end+shift, turn, func(p []byte, offset int64) error {
		marked, err := m.v.salvageFrom(m.content, m.source, *m.gaps, p, offset-shift)
		m.marked.noteDamage(marked...)
		return err
	})
	if err == nil {
		m.copied = max(m.copied, end)
	}
	return err
}

// writeHead writes the head of a coded copy. If the old head is damaged, its rows come from the index file.
func (m *Move) writeHead(old *codedFile) error {
	v, version := m.v, m.v.superblock.Version
	superblock := make([]byte, old.code.Begin)
	if _, err := v.salvage(m.content, superblock, 0); err != nil {
		return err
	}
	to, err := m.to.Partial().FS.OpenFile(m.to.Base()+".dat", os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	err = (&codedFile{File: to, code: old.code}).writeHead(superblock, func(each func(idxfile.Entry)) error {
		if old.entries(version, func(idxfile.Entry) {}) == nil {
			return old.entries(version, each)
		}
		return v.rowsBetween(m.content, old.code.Begin, old.code.End(), func(row idxfile.Row) error {
			each(row.Entry)
			return nil
		})
	})
	return errors.Join(err, to.Close())
}

// copy fills a range of the temporary file with this extension, durably.
func (m *Move) copy(ext string, offset, end int64, turn func(dir string, n int) error, read func(p []byte, offset int64) error) error {
	to, err := m.to.Partial().FS.OpenFile(m.to.Base()+ext, os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	buf := make([]byte, min(moveChunkBytes, max(end-offset, 0)))
	behind := vfs.WriteBehind{File: to, From: offset, Runs: vfs.InTurns(func(n int) error { return turn(m.to.Dir, n) })}
	for ; offset < end && err == nil; offset += moveChunkBytes {
		chunk := buf[:min(moveChunkBytes, end-offset)]
		if err = errors.Join(turn(m.v.Directory(), len(chunk)), read(chunk, offset)); err == nil {
			_, err = to.WriteAt(chunk, offset)
		}
		if err == nil {
			err = behind.Wrote(offset + int64(len(chunk)))
		}
	}
	if err == nil {
		err = behind.Finish(end)
	}
	if err == nil {
		err = to.Sync()
	}
	return errors.Join(cmp.Or(err, behind.Wait()), to.Close())
}

// atOnce is the turn of the last bytes, for which writes wait.
func atOnce(string, int) error { return nil }

// copyRest completes the temporary files. They are as a kill would leave the old files: opening them completes the index.
func (m *Move) copyRest() error {
	v := m.v
	if v.content.Load() != m.content || v.successor.Load() != nil {
		return ErrCompacted
	}
	v.log.Flush(true)
	placement := int64(record.PlacementOffset) // it may have changed since it was copied
	if coded, ok := m.content.dat.(*codedFile); ok {
		placement = coded.place(placement)
	}
	err := m.copyLog(v.log.end, atOnce) // without the bytes of a failed append
	if err == nil {
		err = m.fillGaps()
	}
	if err == nil {
		err = m.copy(".dat", placement, placement+1, atOnce, func(p []byte, _ int64) error {
			p[0] = v.Placement().Byte()
			return nil
		})
	}
	for _, ext := range []string{".idx", ".crc"} {
		if err == nil {
			err = m.copyFile(ext)
		}
	}
	if err != nil {
		return err
	}
	kept := v.currentMeta()
	if len(m.marked.damage) > 0 {
		kept.Marked = v.SizeBytes()
	}
	return kept.write(m.to.Partial().FS, m.to.Base()+".meta")
}

// copyFile copies a file of the volume, if it has that file.
func (m *Move) copyFile(ext string) error {
	from, err := m.v.fs.OpenFile(m.v.base+ext, os.O_RDONLY, 0)
	if err != nil {
		return ignoreMissing(err)
	}
	size, err := from.Size()
	if err == nil {
		err = m.copy(ext, 0, size, atOnce, func(p []byte, offset int64) error {
			_, _, err := vfs.ReadAround(from, p, offset) // opening the volume rebuilds rows of zeros
			return err
		})
	}
	return errors.Join(err, from.Close())
}

// Finish serves the volume from the new directory. The volume's writer must have ended. After an error it returns the volume as it was
// opened again in the old directory, or nil if that has failed too.
func (m *Move) Finish() (*Volume, error) {
	s, old := m.s, m.v
	v, err := m.switchOver()
	if err == nil {
		return v, nil
	}
	v, again := s.reopen(old.id, func(v *Volume) bool { return v == old }, func(*Volume) (*Volume, error) { return old.files().Open(s.cfg) })
	return v, errors.Join(record.DiskError(err), again)
}

func (m *Move) switchOver() (v *Volume, err error) {
	s, old := m.s, m.v
	defer s.lock(old.id)()
	if now, _ := s.Volume(old.id); s.closed || now != old {
		return nil, ErrNoVolume
	}
	stays := path.Clean(m.to.Dir) == old.Directory()
	old.closeMeta(true) // a later change would be lost
	if err = m.copyRest(); err == nil {
		if err = m.to.Swap(); err == nil {
			v, err = m.to.Open(s.cfg)
		}
		if err == nil && !stays && (v.LogLength() < old.LogLength() || v.DamagedWhenOpened() && old.ReadOnly()&CauseDamaged == 0) {
			err = errors.Join(fmt.Errorf("the copy in %s is damaged: run volume.check -scrub", m.to.Dir), v.Close())
		}
		if err != nil && stays {
			return nil, err // the old volume must not write its `.meta` over the new one
		}
		if err != nil {
			err = errors.Join(err, m.to.remove(swapExtension), m.to.Remove(), m.to.FS.SyncDir(m.to.Dir))
		}
	}
	if err != nil {
		old.closeMeta(false)
		return nil, err
	}
	// The old files go before the new files take a write. On a read-only disk they stay, and the longer log wins at the next start.
	if !stays {
		if err := errors.Join(old.files().Remove(), old.fs.SyncDir(old.Directory())); err != nil {
			s.cfg.Logger.Warn("the old files of a moved volume are left", "volume", old.id, "error", err)
		}
	}
	v.content.Load().noteDamage(m.marked.damage...)
	s.replace(func(all map[blob.VolumeID]*placedVolume) { all[old.id] = s.place(v, m.dir) })
	old.closeOnce.Do(func() {
		_ = old.log.idx.Close()            // the file is gone
		vfs.Abandon(onDisk(m.content.dat)) // reads that have begun go on in the old log
	})
	return v, nil
}

func (v *Volume) closeMeta(closed bool) {
	v.metaMu.Lock()
	defer v.metaMu.Unlock()
	v.metaClosed = closed
}

// Abort removes the temporary files.
func (m *Move) Abort() error {
	if _, err := m.to.FS.Stat(m.to.Base() + swapExtension); err == nil && path.Clean(m.to.Dir) == m.v.Directory() {
		return nil // they are the volume now, and the next opening gives them their names
	}
	return m.to.Partial().Remove()
}
