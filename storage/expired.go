package storage

import (
	"cmp"
	"time"

	"weed/storage/record"
)

// An expired blob is garbage, but the index does not know when a blob expires. So a volume remembers when its first uncounted blob expires, and
// CountExpired reads the records only after that time.

// FirstExpiry returns a time before which no uncounted blob expires. It knows the blobs that were appended, counted or scrubbed since the
// volume was opened. known is false if none of those has a time to live.
func (v *Volume) FirstExpiry() (at time.Time, known bool) {
	second := v.firstExpiry.Load()
	return time.Unix(second, 0), second != 0
}

// HasExpiring reports whether the volume is known to have blobs with a time to live, expired or not.
func (v *Volume) HasExpiring() bool {
	return v.firstExpiry.Load() != 0 || v.content.Load().expiredBytes.Load() > 0
}

// SuspectExpired says that blobs may have expired that the volume does not know of, as after a start.
func (v *Volume) SuspectExpired() { v.firstExpiry.Store(1) }

// NoteExpiry lets FirstExpiry know a live blob that is not counted as expired.
func (v *Volume) NoteExpiry(n *Needle) {
	end, expires := v.expiryOf(n)
	for second := max(end.Unix(), 1); expires; {
		first := v.firstExpiry.Load()
		if first != 0 && first <= second || v.firstExpiry.CompareAndSwap(first, second) {
			return
		}
	}
}

// CountExpired reads the attributes of all live blobs. Those that have expired count as deleted in Status from then on.
// Errors are those of pace, or ErrClosed.
func (v *Volume) CountExpired(pace Pace) error {
	// The data of a large blob is skipped, which costs about as much as reading seekBytes.
	const seekBytes, pacedBytes = 256 << 10, 1 << 20
	v.firstExpiry.Store(0) // first, so that an append during the count is not forgotten
	c, now := v.content.Load(), v.cfg.Cutoff()
	var expired uint64
	var unpaced int
	var stopped error
	err := v.walkLive(c, 0, v.SizeBytes(), false, nil, func(n LiveNeedle, size Size) bool {
		switch {
		case n.Damage != "":
		case v.ExpiredAt(&n.Needle, now):
			expired += uint64(size)
		default:
			v.NoteExpiry(&n.Needle)
		}
		if unpaced += int(min(record.LengthOf(v.superblock.Version, size), seekBytes)); unpaced >= pacedBytes {
			stopped, unpaced = pace(unpaced), 0
		}
		return stopped == nil
	})
	if err = cmp.Or(err, stopped); err != nil {
		v.SuspectExpired()
		return err
	}
	c.expiredBytes.Store(expired)
	return nil
}
