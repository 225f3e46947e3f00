package boltkv

import (
	"strconv"

	"weed/internal/vfs"
)

// Contents leave a fiftieth of the disk free for names, and this many bytes at least. Volumes on the same disk take the small
// contents from then on.
const (
	leastFreeShare = 50
	leastFreeBytes = 256 << 20
)

// TakesContents reports whether the disk has space for small contents beside the names.
func (e *Engine) TakesContents() bool { return e.roomy.Load() }

// takesContents reports whether a disk has space for contents. Where addresses have 32 bits the file ends at 2 GiB, all of which is
// for records.
func takesContents(u vfs.Usage) bool {
	return strconv.IntSize == 64 && u.FreeBytes > max(u.TotalBytes/leastFreeShare, leastFreeBytes)
}
