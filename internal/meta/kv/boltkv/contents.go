package boltkv

import (
	"strconv"

	"weed/internal/disk/vfs"
)

// Small contents must leave a fiftieth of the disk free for metadata, and at least leastFreeBytes. Below that limit they are stored in volumes, which
// may be on the same disk.
const (
	leastFreeShare = 50
	leastFreeBytes = 256 << 20
)

// TakesContents reports whether the disk has space for small contents beside the metadata.
func (e *Engine) TakesContents() bool { return e.hasContentSpace.Load() }

// takesContents reports whether a disk has space for contents. On 32-bit systems the file is limited to 2 GiB, all of which is kept for records.
func takesContents(u vfs.Usage) bool {
	return strconv.IntSize == 64 && u.FreeBytes > max(u.TotalBytes/leastFreeShare, leastFreeBytes)
}
