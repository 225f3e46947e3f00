package storage

import (
	"errors"
	"fmt"
	"time"
)

// ErrAlive: a volume has no time to live, or that is not over, or it was written to after all.
var ErrAlive = errors.New("the volume's time to live has not expired")

// Expire lets a volume take nothing more (CauseExpired) if its time to live is over, counted from its last append, which
// was in the second lastAppend: else it is ErrAlive, and all is as before. Once it has returned nil nothing is
// acknowledged any more that the volume's deletion would take away.
func (l *Log) Expire(lastAppend time.Time) error {
	v, ttl := l.v, l.v.superblock.TTL.Duration()
	over := ttl > 0 && v.cfg.Cutoff().Sub(lastAppend) >= ttl+time.Second // to the end of that second
	if !over || l.Pending() > 0 || v.stats.modifiedAtUnix.Load() > lastAppend.Unix() {
		return fmt.Errorf("volume %d: %w", v.id, ErrAlive)
	}
	return v.SetReadOnly(CauseExpired, true)
}

// ExpireUnused is Expire for a volume that has never had a record, with or without a time to live. Such a volume is not old, so clients
// may still write to it. Therefore it stays expired after a restart, until it is deleted.
func (l *Log) ExpireUnused() error {
	v := l.v
	if l.End() != v.superblock.Length() || v.ColumnState() != nil || v.ReadOnly()&^CauseExpired != 0 {
		return fmt.Errorf("volume %d: %w", v.id, ErrAlive)
	}
	if err := v.changeMeta(func(m *meta) bool { m.Unused = true; return true }); err != nil {
		return err
	}
	return v.SetReadOnly(CauseExpired, true)
}
