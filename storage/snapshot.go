package storage

import (
	"errors"
	"fmt"

	"weed/internal/disk/vfs"
	"weed/storage/idxfile"
	"weed/storage/index"
)

// Snapshot is what a log has published at one moment. Compactions, scrubs and tools read it while the writer goes on.
type Snapshot struct {
	idxfile.File
	Index  *index.Map // goes on changing
	Origin Origin
	End    int64 // of what is published, in the file
	// Chained says that the index file has one entry for each record, in order. Only then are its sums of use.
	Chained bool
	// Behind says why the index file lacks its last entries; nil if it has all.
	Behind error

	v       *Volume
	content *content
}

// Snapshot flushes the index file, and returns how the log stands.
func (l *Log) Snapshot() *Snapshot {
	c, behind := l.v.content.Load(), l.idx.Flush(true)
	return &Snapshot{File: l.idx.File, Index: c.index, Origin: c.origin, End: l.v.SizeBytes(), Behind: behind,
		Chained: !l.v.foreign && !l.gaps && !l.idx.ReadOnly, v: l.v, content: c}
}

// Stale returns ErrCompacted if the log was replaced or cut since, or its index made anew.
func (s *Snapshot) Stale() error {
	if s.v.content.Load() != s.content {
		return fmt.Errorf("volume %d: %w", s.v.id, ErrCompacted)
	}
	return nil
}

// Patch writes over published bytes, unless the snapshot is Stale. The next Sync covers them.
func (l *Log) Patch(of *Snapshot, b []byte, at int64) error {
	if err := of.Stale(); err != nil {
		return err
	}
	l.v.readers.notePatch(of.Origin.Revision, at, at+int64(len(b)))
	err := vfs.WritePages(of.Dat, b, at)
	l.dirty.Store(true)
	return err
}

// Rewrite brings the index file and its checksums up to rows of a snapshot, unless that is Stale.
func (l *Log) Rewrite(of *Snapshot, rows []idxfile.Row) error {
	if err := of.Stale(); err != nil {
		return err
	}
	for _, row := range rows {
		l.idx.Rewrite(row)
	}
	l.Flush(true)
	return nil
}

// Reindex makes the index anew from the index file, after a Rewrite has changed a key. Snapshots become Stale.
func (l *Log) Reindex() error {
	loader, _, err := l.loadUpTo(l.v.SizeBytes())
	if err == nil {
		l.v.content.Store(newContent(l.v.dat(), loader, l.v.Origin()))
	}
	return errors.Join(err, l.idx.Sync())
}

// CountExpired has so many bytes of live needles count as deleted in Volume.Status.
func (s *Snapshot) CountExpired(bytes uint64) { s.content.expiredBytes.Store(bytes) }
