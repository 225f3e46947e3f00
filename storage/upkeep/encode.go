package upkeep

import (
	"errors"
	"fmt"

	"weed/internal/erasure"
	"weed/storage"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// Plan decides where a scheme cuts the compacted part of a plain log, and writes nothing. The first plan after a compaction that has read
// this log trusts that reading. Any other plan checks the log on the disk, because damage may be why an encoding is tried again.
//
// Errors: erasure.ErrDamaged, *storage.CorruptError, storage.ErrNotThere, storage.ErrClosed, that of pace, or the disk's.
func (k *Keeper) Plan(id uint64, scheme erasure.Scheme, pace storage.Pace) (*erasure.Code, error) {
	if err := k.v.CheckOrdinary(); err != nil {
		return nil, err
	}
	from, err := k.Snapshot()
	if err != nil {
		return nil, err
	}
	code := &erasure.Code{Volume: k.v.ID(), ID: id, Scheme: scheme, Origin: erasure.Origin(from.Origin), Begin: from.Super.Length(),
		Modified: max(k.v.Status().ModifiedAt.Unix(), 0)}
	if err = scheme.Check(); err == nil && code.End() <= code.Begin {
		err = errors.New("no compaction has left anything in the log")
	}
	if err == nil {
		err = compactedEntries(from, func(e idxfile.Entry) { code.Add(e.At(), e.End(from.Super.Version)) })
	}
	var trail *erasure.Trail
	if s := k.surveyed.Swap(nil); s != nil && s.planned == from.Origin {
		trail = s.trail
	}
	if err == nil {
		err = code.Sum(&record.ColdFile{File: from.Dat, Pace: pace}, trail)
	}
	return code, k.failed("encode", err)
}

// compactedEntries hands out the entries of the compacted part of a log, in order.
func compactedEntries(from *storage.Snapshot, each func(idxfile.Entry)) error {
	at, end, rows := from.Super.Length(), from.Origin.Floor-from.Origin.Skipped, from.Read(0)
	if end > from.End {
		return storage.ErrNotThere
	}
	for at < end && rows.Next() && rows.Row.At() == at {
		e := rows.Row.Entry
		// No checksum may have covered the entry, and a wrong key would hide a blob permanently. A start seals such entries, without a sum.
		if e.Sum == 0 {
			if h, err := record.ReadHeader(from.Dat, at); err != nil || !e.Matches(h) {
				break
			}
		}
		each(e)
		at = e.End(from.Super.Version)
	}
	if at != end {
		return errors.Join(&storage.CorruptError{Path: from.Dat.Name(), Offset: at, Reason: "the needle is not what the index says"}, rows.Err)
	}
	return nil
}

// UseShards drops the compacted part of a plain log, which is read from the shards of a code from then on. The caller knows that
// they are all there. It is a compaction that keeps every offset, so a crash leaves the plain copy or the coded one.
//
// Errors are those of Compact, and storage.ErrCompacted if the log is not the one that was cut.
func (k *Keeper) UseShards(code *erasure.Code, holders []string) error {
	if err := k.v.CheckOrdinary(); err != nil {
		return err
	}
	if !k.compacting.TryLock() {
		return storage.ErrCompacting
	}
	defer k.compacting.Unlock()
	x := compaction{Keeper: k, origin: storage.Origin(code.Origin), read: code.End()}
	err := k.exclusive(func(l *storage.Log) (err error) {
		x.from = l.Snapshot()
		x.rows = x.from.Read(0)
		if x.from.Origin != x.origin {
			return storage.ErrCompacted
		}
		if err = errors.Join(k.mayCompact(x.origin.Floor), x.from.Behind); err == nil {
			x.to, err = l.NewSuccessor(x.origin.Revision)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("use the shards of volume %d: %w", k.v.ID(), err)
	}
	err = x.to.Shard(code, holders, func(each func(idxfile.Entry)) error { return compactedEntries(x.from, each) })
	if err == nil {
		err = x.finish()
	}
	return k.failed("use the shards of", errors.Join(err, x.to.Close()))
}
