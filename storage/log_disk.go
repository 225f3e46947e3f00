package storage

import (
	"errors"
	"fmt"
	"path"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// fail gives the accepted changes of a batch, and those that were refused because of them, the disk's error, which it
// returns. It takes back what was written and keeps the volume from taking more.
func (l *Log) fail(batch []*Change, err error) error {
	err = fmt.Errorf("append to volume %d: %w", l.v.id, record.DiskError(err))
	l.diskFailed(err)
	for _, c := range batch {
		if c.Err == nil || c.Mate {
			c.Err = err
		}
	}
	l.takeBack()
	return err
}

// diskFailed keeps the volume from taking more after an error of the disk.
func (l *Log) diskFailed(err error) {
	cause := CauseDamaged
	if errors.Is(err, ErrNoSpace) && l.v.readOnly.load()&CauseDamaged == 0 {
		cause = CauseNoSpace
		l.noteNoRoom()
	}
	// retryAppend can't heal a block that is larger than a page. The copy then leaves its group, and only new files bring it back.
	if vfs.IsUnreadable(err) && vfs.IsAtBadBlock(l.v.dat(), l.end) && l.v.diskWorks() {
		l.v.content.Load().noteDamage(Damage{Offset: WholeCopy, Reason: "the last block of the log can't be written"})
	}
	l.v.turnReadOnly(cause, err)
}

// noteNoRoom takes down how much room the disk has, which was not enough: what was written of the append counts as free.
func (l *Log) noteNoRoom() {
	usage, err := l.v.fs.Usage(path.Dir(l.v.base))
	if err != nil {
		usage = vfs.Usage{}
	}
	if length, err := l.v.dat().Size(); err == nil && length > l.end {
		usage.FreeBytes += uint64(length - l.end)
	}
	l.v.noRoom.Store(&usage)
}

// takeBack removes what was written behind the end of the log, now if the disk lets it.
func (l *Log) takeBack() {
	l.uncut = true
	if err := l.cut(); err != nil {
		l.v.cfg.Logger.Error("a failed append can't be truncated yet", "volume", l.v.id, "error", err)
	}
}

// cut removes the bytes of a failed append, durably: until that has worked nothing else is appended.
func (l *Log) cut() error {
	if !l.uncut {
		return nil
	}
	if err := l.v.dat().Truncate(l.end); err != nil {
		return err
	}
	l.dirty.Store(true)
	if l.v.cfg.Sync == SyncAlways {
		// Also after a sync that failed: what lies before the cut was made durable by an earlier one.
		l.syncMu.Lock()
		defer l.syncMu.Unlock()
		if err := l.v.dat().Sync(); err != nil {
			return l.syncFailed(err)
		}
	}
	l.uncut = false
	return nil
}

// syncFailed takes note of a sync that failed. l.syncMu is held.
func (l *Log) syncFailed(err error) error {
	l.syncErr = fmt.Errorf("sync volume %d: %w", l.v.id, record.DiskError(err))
	l.v.turnReadOnly(CauseDamaged, l.syncErr)
	return l.syncErr
}
