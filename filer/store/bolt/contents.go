package bolt

import (
	"strconv"

	"weed/internal/vfs"
)

// What is left free for records: a fiftieth of the disk, and so many bytes at least. Volumes that share the disk take files until a
// hundredth is left, and what is short goes to them from then on.
const (
	leastFreeShare = 50
	leastFreeBytes = 256 << 20
)

// TakesContents implements store.ContentStore.
func (s *Store) TakesContents() bool { return s.roomy.Load() }

// takesContents reports whether a disk has space for contents. Where addresses have 32 bits the file ends at 2 GiB, all of which is
// for records.
func takesContents(u vfs.Usage) bool {
	return strconv.IntSize == 64 && u.FreeBytes > max(u.TotalBytes/leastFreeShare, leastFreeBytes)
}
