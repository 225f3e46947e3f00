package storage

import (
	"errors"
	"fmt"

	"weed/internal/disk/vfs"
	"weed/storage/idxfile"
	"weed/storage/index"
	"weed/storage/record"
)

// Truncate removes what lies behind an offset, as durably as the policy asks for. An offset that is not in the log is an
// error that changes nothing. After any other one the log may be as long as before, and the volume is read-only. A log that is
// cut below the Floor of its Origin is the beginning of one of that Origin, no more.
func (l *Log) Truncate(to int64) error {
	v := l.v
	skipped := v.Origin().Skipped
	if begin := v.superblock.Length() + skipped; to < begin || to > l.End() {
		return fmt.Errorf("truncate volume %d to byte %d, which is %d long and begins at byte %d", v.id, to, l.End(), begin)
	}
	to -= skipped
	if to < v.stats.length.Load() {
		// First, and durably: an index file that knows more than the log is taken for a sign of damage.
		if err := l.rewind(to); err != nil {
			err = fmt.Errorf("truncate volume %d: %w", v.id, err)
			l.diskFailed(err)
			return err
		}
	}
	entries := l.pending.entries
	n := len(entries)
	for n > 0 && entries[n-1].end > to {
		n--
	}
	l.whole = v.stats.length.Load()
	if n > 0 {
		l.whole = entries[n-1].end
	}
	l.pending.keep(n)
	l.end, l.uncut, l.running = to, true, record.Running{}
	if err := l.cut(); err != nil {
		err = fmt.Errorf("truncate volume %d: %w", v.id, record.DiskError(err))
		l.diskFailed(err)
		return err
	}
	return nil
}

// rewind takes back the records that were published and end behind an offset: in the index file, durably, in the
// index, and in what a clean shutdown vouched for.
func (l *Log) rewind(to int64) error {
	v, clean := l.v, l.v.currentMeta().Clean
	loader, left, err := l.loadUpTo(to)
	if err == nil && clean != nil && clean.DatBytes > left.DatBytes {
		err = v.markClean(left.DatBytes, min(left.IdxBytes, clean.IdxBytes))
	}
	if err == nil {
		err = l.idx.Truncate(left.IdxBytes)
	}
	if err != nil {
		return err
	}
	l.idx.Trim()
	v.content.Store(newContent(v.dat(), loader, v.Origin()))
	v.setLength(left.DatBytes)
	v.readOnly.noteShrunk()
	// Published records may have been served, also by an earlier process.
	v.readers.interrupt(v.Origin().Revision, to)
	if err := vfs.DetachPinned(v.dat(), to); err != nil { // the index is already shorter, so the truncation has to follow
		v.cfg.Logger.Warn("the truncation of a log may change downloads in progress", "volume", v.id, "error", err)
	}
	return nil
}

// loadUpTo loads the entries of the records that end at an offset or before it. It returns how long both files are with them.
func (l *Log) loadUpTo(to int64) (_ *index.Loader, left cleanMark, err error) {
	left.DatBytes = l.v.superblock.Length()
	if m := l.v.currentMeta(); m.Foreign && m.Clean != nil { // these entries come in any order, and all of them stay
		left = *m.Clean
	}
	if left.DatBytes > to {
		return nil, left, &CorruptError{Path: l.v.dat().Name(), Offset: to, Reason: "it would have to be truncated where another program wrote it"}
	}
	err = l.idx.Flush(true)
	loader, rows := index.NewLoader(), l.idx.Read(0)
	for err == nil && rows.Next() {
		with := cleanMark{DatBytes: rows.Row.End(l.v.superblock.Version), IdxBytes: (rows.Row.Number + 1) * idxfile.EntrySize}
		if with.IdxBytes > left.IdxBytes {
			if with.DatBytes > to {
				break
			}
			left = with
		}
		loader.Put(rows.Row.Key, rows.Row.Location())
	}
	return loader, left, errors.Join(err, rows.Err)
}
