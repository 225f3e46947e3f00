package storage

import (
	"errors"
	"fmt"
)

// RaiseFloor gives the log the Origin of a compaction that would leave out nothing, and copies nothing. The caller has read the snapshot
// up to the new floor. Only `.meta` changes, so a crash leaves the old Origin or the new one. Snapshots become Stale.
func (l *Log) RaiseFloor(of *Snapshot, o Origin) error {
	v, old := l.v, of.content
	if o.Revision != old.origin.Revision || o.Skipped != old.origin.Skipped || o.Floor <= old.origin.Floor || o.Floor > v.LogLength() {
		return fmt.Errorf("a log of the origin %+v can't get the origin %+v without a copy", old.origin, o)
	}
	// An Origin vouches for the bytes below its floor, so those must be durable first, whatever the policy.
	if err := errors.Join(of.Stale(), v.Unwritable()); err != nil {
		return err
	}
	if err := errors.Join(l.Sync(), l.idx.Sync()); err != nil {
		return err
	}
	err := v.changeMeta(func(m *meta) bool {
		m.Origin, m.Clean = o.kept(), &cleanMark{DatBytes: v.SizeBytes(), IdxBytes: l.idx.Length}
		return true
	})
	if err != nil { // `.meta` may have either Origin now. Both describe the log
		return err
	}
	next := &content{dat: old.dat, index: old.index, beyond: old.beyond, origin: o}
	next.expiredBytes.Store(old.expiredBytes.Load())
	next.deletedCount.Store(old.deletedCount.Load())
	next.deletedBytes.Store(old.deletedBytes.Load())
	v.content.Store(next)
	return nil
}
