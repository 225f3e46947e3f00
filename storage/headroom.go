package storage

import (
	"fmt"
	"time"

	"weed/internal/blob"
	"weed/storage/record"
)

// A full volume takes no new keys. But applications keep their file ids, so it still takes replacements, and uploads that began before it
// filled. Its headroom is what the format and the disk's reserve allow beyond its size limit.

const (
	// mostTombstoneBytes bounds the end of a log that only deletes may use. It holds 8 million of them, and NeedsHeadroom asks for a vacuum long before.
	mostTombstoneBytes = 256 << 20
	// mostLiveBytes bounds the growth of a full volume, so that a vacuum always frees space for further replacements.
	mostLiveBytes = MaxVolumeSizeBytes - 2*mostTombstoneBytes
	// leastHeadroomGain is the garbage below which NeedsHeadroom does not have a whole log copied.
	leastHeadroomGain = 64 << 20
)

// WasOpen reports whether the volume's size allowed new keys some time ago. A put that began then may set Change.Begun.
func (v *Volume) WasOpen(ago time.Duration) bool {
	if !v.readOnly.isLogFull() {
		return true
	}
	if !v.readOnly.overflows(v.SizeBytes()) {
		ago += fullGrace
	}
	return v.readOnly.filledWithin(v.cfg.Now(), ago)
}

// CheckPutOf is CheckPut for one key. begun is Change.Begun.
func (v *Volume) CheckPutOf(key blob.Key, begun bool) error {
	err := v.CheckPut()
	if err == nil || !v.hasHeadroom() {
		return err
	}
	if _, replaces := v.SizeOf(key); replaces || begun || v.takesAnyKey() {
		return nil
	}
	return err
}

// takesAnyKey reports whether new keys may use the headroom, too. That holds for an erasure-coded volume, in which file IDs that were
// assigned before the encoding stay valid.
func (v *Volume) takesAnyKey() bool { return v.readOnly.shardedBytes.Load() > 0 }

// hasHeadroom reports whether nothing but its size limit can make the volume refuse a put. A column ends at that limit.
func (v *Volume) hasHeadroom() bool {
	return v.readOnly.load()&^CauseFull == 0 && v.ColumnState() == nil
}

// admitSize decides by the size of the volume whether a change may be appended at offset end. It is called after the cookie was checked.
func (l *Log) admitSize(c *Change, end int64) error {
	v := l.v
	fits := end+c.rec.Length+l.keptForDeletes(c) <= MaxVolumeSizeBytes
	if fits && (c.Delete || c.isRepair || v.WasOpen(0) && !v.readOnly.overflows(end)) {
		return nil
	}
	replaced := l.replacedBytes(c)
	switch {
	case c.Delete, v.ColumnState() != nil, replaced == 0 && !c.Begun && !v.takesAnyKey():
		return fmt.Errorf("volume %d: %w", v.id, ErrFull)
	case !fits, !v.mayGrow(c.rec.Length-replaced, end):
		return fmt.Errorf("volume %d: %w", v.id, ErrNoHeadroom)
	}
	return nil
}

// keptForDeletes returns how much of the log must stay free after a change, so that all blobs can still be deleted.
func (l *Log) keptForDeletes(c *Change) int64 {
	if c.Delete || l.v.ColumnState() != nil {
		return 0
	}
	blobs := int64(l.v.index().Len() + l.Pending() + len(l.accepted) + 1)
	return min(blobs*record.LengthOf(l.v.superblock.Version, 0), mostTombstoneBytes)
}

// replacedBytes returns the length of the record that a change turns into garbage, or 0 for a new key.
func (l *Log) replacedBytes(c *Change) int64 {
	if before := l.inBatch[c.Needle.Key]; before != nil && before.Delete {
		return 0
	} else if before != nil {
		return before.rec.Length
	}
	if size, ok := l.v.SizeOf(c.Needle.Key); ok {
		return record.LengthOf(l.v.superblock.Version, size)
	}
	return 0
}

// mayGrow reports whether a full volume can still be vacuumed with more live bytes. end is the end of its log with the current batch.
// Garbage does not count, because a vacuum does not copy it.
func (v *Volume) mayGrow(bytes, end int64) bool {
	garbage, disk := v.garbageBytes(), v.readOnly.disk
	live := end - garbage + bytes
	switch {
	case bytes <= 0:
		return true
	case live > mostLiveBytes:
		return false
	case disk == nil || disk.fullBytes.Load() == 0: // the size of volumes does not follow the disk
		return true
	}
	covered := disk.mostCoveredBytes.Load()
	if v.SizeBytes()-garbage > covered {
		// The volume was filled elsewhere, or by one large blob. The reserve can't hold its copy anyway, so the free space has to.
		return live-covered <= disk.spareBytes.Load()
	}
	return live <= covered
}

// garbageBytes estimates the length of the records of deleted and replaced blobs.
func (v *Volume) garbageBytes() int64 {
	c := v.content.Load()
	return int64(c.deletedBytes.Load()) + int64(c.deletedCount.Load())*record.LengthOf(v.superblock.Version, 0)
}

// NeedsHeadroom reports whether the log has to be vacuumed before it reaches the limit of the format. A volume of 30,000 MB gets there
// with 8 % of garbage, far below the masters' threshold. Half of the headroom is left for the writes during that vacuum.
func (v *Volume) NeedsHeadroom() bool {
	const last = MaxVolumeSizeBytes - mostTombstoneBytes
	if v.readOnly.limitBytes == nil || v.ColumnState() != nil || v.Unwritable() != nil {
		return false
	}
	left := last - v.SizeBytes()
	return left <= (last-v.readOnly.limitBytes.Load())/2 && v.garbageBytes() >= max(left, leastHeadroomGain)
}
