package storage

import (
	"math"
	"sync/atomic"
	"time"

	"weed/internal/disk/vfs"
)

// With Config.ReserveForCompaction a volume is full at a sixteenth of its disk, and the disk keeps enough free for a copy of its
// largest volume. Volumes can be larger: they were filled earlier or elsewhere, or in a burst. So that reserve ends at a tenth of the disk.
const volumesPerDisk, reservesPerDisk = 16, 10

// allowance is what the volumes of a directory may still take of its disk. Store.CheckSpace sets it, and every append
// lowers it, so that a burst does not use up the reserve before the next look at the disk.
type allowance struct {
	spareBytes atomic.Int64 // for blobs; below zero it is CauseNoSpace
	fullBytes  atomic.Int64 // a volume of this size has CauseFull; 0 for no such size
	// The reserve covers a copy of coveredBytes, and grows with the largest volume up to mostCoveredBytes.
	coveredBytes, mostCoveredBytes atomic.Int64
}

// grown takes note of a log that has grown by some bytes to a size.
func (a *allowance) grown(bytes, sizeBytes int64) {
	want := min(sizeBytes, a.mostCoveredBytes.Load())
	for covered := a.coveredBytes.Load(); want > covered; covered = a.coveredBytes.Load() {
		if a.coveredBytes.CompareAndSwap(covered, want) {
			bytes += want - covered
		}
	}
	a.spareBytes.Add(-bytes)
}

// holdings is what the volumes of a directory take of its disk, in bytes.
type holdings struct {
	all, largest uint64
	copied       uint64    // by a compaction under way
	swap         swapSpace // of a compaction that has just ended
	owed         uint64    // the largest copy of a hollow log, which has to be completed
	hasCoded     bool
}

func (h *holdings) add(v *Volume) {
	size := uint64(v.SizeBytes())
	h.all, h.largest, h.copied = h.all+size, max(h.largest, size), h.copied+v.copiedBytes()
	if s := v.swap.Load(); s != nil && s.at.After(h.swap.at) {
		h.swap = *s
	}
	if _, isCoded := v.Coding(); isCoded {
		h.hasCoded = true
	}
}

func (h *holdings) addOwed(v *Volume) {
	if v.HollowBelow() > 0 {
		h.owed = max(h.owed, uint64(v.Status().CopyBytes()))
	}
}

// oldLogTime is how long the space of a replaced log is expected back. The garbage collector closes that file.
const oldLogTime = time.Second

// A swapSpace is the space of a disk when a compacted log has replaced the old log.
type swapSpace struct {
	at           time.Time
	copied, free uint64
}

func (v *Volume) noteSwap() {
	usage, _ := v.fs.Usage(v.Directory()) // without it little is expected back
	v.swap.Store(&swapSpace{v.cfg.Now(), v.copiedBytes(), usage.FreeBytes})
}

// lent returns the space that compactions hold for a moment. It counts until the old log is gone. Otherwise a disk would refuse puts at
// the end of each compaction that has used the reserve.
func (h *holdings) lent(u vfs.Usage, now time.Time) uint64 {
	if now.Sub(h.swap.at).Abs() >= oldLogTime {
		return h.copied
	}
	returned := lessOr0(u.FreeBytes, h.swap.free)
	return max(h.copied, lessOr0(h.swap.copied, returned))
}

// reserve returns how much of a disk is kept free of blobs.
func (s *Store) reserve(u vfs.Usage, h holdings) uint64 {
	reserve := max(uint64(math.Ceil(s.cfg.MinFreePercent*float64(u.TotalBytes)/100)), s.cfg.MinFreeBytes)
	if copyBytes := max(min(h.largest, s.mostCovered(u)), h.owed); copyBytes > 0 {
		// The vacuum of a coded volume deletes a shard, and builds its successor later. New blobs may take the space in between, and the
		// successor then takes from the reserve. A shard has at most half of a volume, and the rest must still hold the next copy.
		if h.hasCoded {
			copyBytes += copyBytes / 2
		}
		reserve = max(reserve, copyBytes+lastBytes(u))
	}
	if h.owed > 0 {
		// A put into a hollow log takes its space twice, because the copy grows too. So blobs get only half of what is left. The size of
		// the copy is also the margin for the puts that are in flight when the allowance ends.
		reserve += h.owed
		reserve += lessOr0(u.FreeBytes+h.copied, reserve) / 2
	}
	return reserve
}

// mostCovered returns the size of the largest copy for which the reserve grows.
func (s *Store) mostCovered(u vfs.Usage) uint64 {
	if !s.cfg.ReserveForCompaction {
		return 0
	}
	return u.TotalBytes / reservesPerDisk
}

// fullBytes returns the size at which the disk makes a volume full, 0 for none. It takes more slots, so it does not apply
// where the operator has chosen their number.
func (s *Store) fullBytes(d *directory, u vfs.Usage) uint64 {
	if !s.cfg.ReserveForCompaction || d.MaxVolumes != 0 {
		return 0
	}
	return u.TotalBytes / volumesPerDisk
}

// allow renews the allowance of a directory, and reports whether the last one was used up.
func (s *Store) allow(d *directory, status *DirectoryStatus) (usedUp bool) {
	u, full := status.Usage, uint64(0)
	if status.Volumes < status.MaxVolumes { // without a slot for a new volume the old ones have to grow
		full = s.fullBytes(d, u)
	}
	d.fullBytes.Store(int64(full))
	d.mostCoveredBytes.Store(int64(s.mostCovered(u)))
	d.coveredBytes.Store(int64(lessOr0(status.reserveBytes, lastBytes(u))))
	return d.spareBytes.Swap(int64(min(status.SpareBytes, math.MaxInt64))) < 0
}
