package boltkv

import (
	"cmp"
	"math"
	"strconv"

	"weed/internal/disk/vfs"
)

// Small contents must leave a fiftieth of the disk free for metadata, and at least leastFreeBytes. Below that limit they are stored in volumes, which
// may be on the same disk.
const (
	leastFreeShare = 50
	leastFreeBytes = 256 << 20
)

// DefaultInlineBytes is the budget of a store whose options name none.
const DefaultInlineBytes = 256 << 20

// TakesContents reports whether small contents may be stored beside the metadata: the disk has space, and the metadata is smaller than a budget.
// The budget is store.Options.InlineBytes.
func (e *Engine) TakesContents(budget int64) bool {
	return e.hasContentSpace.Load() && e.budgeted.Load() < cmp.Or(budget, DefaultInlineBytes)
}

// budgetedBytes returns what counts against the budget: the file's pages in use, and the changes that are only in the logs. Without the logs, a
// budget of a few MiB would take effect only after 16 MiB. Only the committer calls it.
func (e *Engine) budgetedBytes() int64 {
	now, err := e.db.filling()
	if err != nil {
		return math.MaxInt64 // the file is damaged, and accepts no changes
	}
	logged := e.journal.ends[e.journal.now].End() + e.journal.counted
	if e.frozen != nil {
		logged += e.cfg.logBytes
	}
	return now.usedBytes + logged
}

// takesContents reports whether a disk has space for contents. On 32-bit systems the file is limited to 2 GiB, all of which is kept for records.
func takesContents(u vfs.Usage) bool {
	return strconv.IntSize == 64 && u.FreeBytes > max(u.TotalBytes/leastFreeShare, leastFreeBytes)
}
