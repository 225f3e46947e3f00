package storage

import (
	"weed/internal/disk/vfs"
)

// Columns grow side by side for hours. With blocks for one batch at a time their files would interleave, and each file that a vacuum
// deletes would leave free space in small pieces.
const (
	leastExtentBytes, mostExtentBytes = 16 << 20, 256 << 20
	// extentsPerDisk keeps the blocks that are not written yet to a small part of the free space. A small or full disk gives none.
	extentsPerDisk = 1024
)

// extents allocates the blocks of a column's log ahead of its end.
type extents struct {
	upTo      int64 // nothing has to be decided before the log reaches this length
	allocated bool
}

// grow comes before a log of a volume is written up to end.
func (e *extents) grow(v *Volume, dat vfs.File, end int64) {
	if end <= max(e.upTo, leastExtentBytes) || v.ColumnState() == nil {
		return
	}
	usage, _ := v.fs.Usage(v.Directory()) // without it the step is 0
	// The step grows with the log, because the sets of most collections stay small.
	step := min(int64(usage.FreeBytes/extentsPerDisk), end, mostExtentBytes)
	if step >= leastExtentBytes {
		from := max(e.upTo, end-mostExtentBytes)
		vfs.Allocate(dat, from, end+step-from)
		e.allocated = true
	}
	e.upTo = end + max(step, leastExtentBytes)
}

// trim returns the blocks beyond the end of the log.
func (e *extents) trim(dat vfs.File, end int64) {
	if e.allocated {
		_ = dat.Truncate(end) // otherwise the blocks stay until the next compaction
	}
	*e = extents{}
}

// Trim returns the blocks beyond the end of a column that takes no more puts, also those that a killed process has allocated.
func (l *Log) Trim() {
	l.extents.allocated = l.end > leastExtentBytes && l.v.Unwritable() == nil
	l.extents.trim(l.v.dat(), l.end)
}
