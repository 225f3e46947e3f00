package storage

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// Swap lets a Successor that has all that is published take the log's place. A crash leaves the old log or the new one; reads that
// have begun go on in the old one. After an error the log is the old one, unless that is ErrHalfSwapped.
func (l *Log) Swap(s *Successor) error {
	if err := errors.Join(s.usable(), l.cut()); err != nil {
		return err
	}
	// What is not committed comes along, even half a record.
	published := l.v.SizeBytes()
	by := s.end - published
	if _, err := io.CopyN(s, io.NewSectionReader(l.v.dat(), published, l.end-published), l.end-published); err != nil {
		return err
	}
	l.v.noteSwap()
	err := l.install(s, published+by)
	if s.phase == installed {
		l.whole += by
		l.pending.shift(by)
	}
	return err
}

// Reset makes the log an empty one that begins where the log of an Origin does, to get the bytes of another copy of
// that Origin by Write; the zero Origin is that of a log from its very beginning. It is durable, and a crash leaves the
// old log or the new one. What is kept by Save must say before, durably, that the log is not complete.
//
// What was acknowledged is not found any more then, though nobody has deleted it: a reader that was sure of the copy
// before looks again, see Volume.Resets.
//
// A compaction under way ends with an error; reads that have begun go on in the old log. begun reports whether the log is
// the new one. After an error it is only if the disk has failed at the end: then the volume is read-only.
func (l *Log) Reset(o Origin) (begun bool, err error) {
	v := l.v
	var s *Successor
	if err = o.Check(v.superblock.Length()); err == nil {
		s, err = l.NewSuccessor(o.Revision)
	}
	if err == nil {
		s.Floor(o)
		v.resets.Add(1)
		err = errors.Join(l.install(s, s.end), s.Close())
		begun = s.phase == installed
	}
	if begun {
		v.stats.modifiedAtUnix.Store(0)
		l.whole = l.end
		l.pending.keep(0)
		l.idx.Trim() // the checksums of the old log, which may be of the same revision
	}
	if err != nil {
		return begun, fmt.Errorf("restart the log of volume %d: %w", v.id, record.DiskError(err))
	}
	v.cfg.Logger.Info("the log of a volume restarts from scratch", "volume", v.id, "origin", o)
	return true, nil
}

// Resets counts calls of Log.Reset. A key that is not found says nothing if that has changed since it was asked whether
// the copy may be read.
func (v *Volume) Resets() uint64 { return v.resets.Load() }

// install makes a Successor the log, of which so many bytes are published.
func (l *Log) install(s *Successor, published int64) error {
	v := l.v
	if err := errors.Join(s.takePlacement(), s.Sync()); err != nil {
		return err
	}
	if err := s.decide(published); err != nil {
		return err
	}
	err := v.renameSuccessor()
	if err != nil { // what `.meta` says holds: the next open gives the files their names
		err = fmt.Errorf("%w: %w", ErrHalfSwapped, err)
		v.turnReadOnly(CauseDamaged, err)
	}
	vfs.Abandon(onDisk(v.content.Swap(s.content).dat)) // reads that have begun go on in the old log
	v.hollowBelow.Store(0)
	v.readOnly.shardedBytes.Store(shardedEnd(s.content.dat))
	v.setLength(published)
	v.readOnly.noteShrunk()
	l.syncMu.Lock()
	l.dirty.Store(false)
	l.syncMu.Unlock()
	_ = l.idx.Idx.Close() // nobody needs what is in it
	s.idx.CRCName = l.idx.CRCName
	l.idx, l.end, l.uncut, s.phase = s.idx, s.end, false, installed
	v.rows.Store(new(l.idx.File))
	l.extents = extents{}
	l.running = record.Running{} // its offsets are those of the old file
	return err
}

// decide writes down that it is the log. If it can't be told whether that has come to the disk, it is taken back, or
// the volume takes no more writes: either log is whole then.
func (s *Successor) decide(published int64) error {
	first := s.v.FirstCookie()
	err := s.v.changeMeta(func(m *meta) bool {
		m.FirstCookie = first
		m.Compacted, m.Origin, m.Hollow = &s.idx.Super.Revision, s.content.origin.kept(), 0
		m.Marked, m.Superblock = s.marked, s.v.spareOf(s.content)
		m.Revision, m.Clean = s.idx.Super.Revision, &cleanMark{DatBytes: published, IdxBytes: s.idx.Length}
		return true
	})
	if unchanged := new(vfs.UnchangedError); err == nil || errors.As(err, &unchanged) {
		return err // on a full disk the old log stays
	}
	if e := s.v.changeMeta(func(*meta) bool { return true }); e != nil {
		s.phase, err = decided, errors.Join(ErrHalfSwapped, err, e) // the files are left for the next open
		s.v.turnReadOnly(CauseDamaged, err)
	}
	return err
}

// renameSuccessor gives those files of a successor that are left the names of the volume's.
func (v *Volume) renameSuccessor() error {
	err := ignoreMissing(v.fs.Rename(v.base+".cpd", v.base+".dat"))
	if err == nil {
		err = ignoreMissing(v.fs.Rename(v.base+".cpx", v.base+".idx"))
	}
	if err != nil {
		return err
	}
	// Checksums of the old log that stay do not fit the new entries.
	_, _ = v.fs.Rename(v.base+".cpc", v.base+".crc"), v.files().remove(".sum")
	return v.fs.SyncDir(path.Dir(v.base))
}

// dropDecision takes the mark of a successor whose files have their names out of `.meta`, but not that of a later one.
func (v *Volume) dropDecision(mark *uint16) error {
	return v.changeMeta(func(m *meta) bool {
		there := mark != nil && m.Compacted == mark
		m.Compacted = nil
		return there
	})
}

// finishCompaction brings the files of a volume that is about to be opened into the state that `.meta` says: it
// gives the copy the log's name if that was decided, and else removes it.
func (v *Volume) finishCompaction() error {
	m, err := readMeta(v.fs, v.base+".meta")
	if errors.Is(err, ErrCorrupt) {
		return nil // nobody knows; recovery reports it
	}
	if err != nil {
		return err
	}
	if m == nil || m.Compacted == nil {
		if err := v.files().remove(successorExtensions...); err != nil {
			v.cfg.Logger.Warn("what is left of a compaction can't be removed", "volume", v.id, "error", err)
		}
		return nil
	}
	copied, err := v.revisionOf(".cpd")
	switch {
	case errors.Is(err, os.ErrNotExist): // it has the log's name already
	case err != nil:
		return err
	case copied != *m.Compacted:
		return &CorruptError{Path: v.base + ".cpd", Offset: 0, Reason: fmt.Sprintf("it is of revision %d instead of %d", copied, *m.Compacted)}
	}
	if err := v.renameSuccessor(); err != nil {
		return err
	}
	m.Compacted = nil
	return m.write(v.fs, v.base+".meta")
}

// revisionOf returns the revision of one of the volume's files that begins with a superblock.
func (v *Volume) revisionOf(ext string) (uint16, error) {
	f, err := v.fs.OpenFile(v.base+ext, os.O_RDONLY, 0)
	if err == nil {
		f, err = asLog(f)
	}
	if err != nil {
		return 0, err
	}
	super, err := record.ReadSuperblock(f)
	return super.Revision, errors.Join(err, f.Close())
}
