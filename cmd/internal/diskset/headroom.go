package diskset

import (
	"os"
	"path"
	"strings"
	"sync"
	"syscall"
	"time"

	"weed/internal/disk/vfs"
)

const (
	// A seat gets as much free space as its databases take, to grow, or to fetch its state again. It gets at least the smaller of
	// leastHeadroom and one part in leastShare of its disk, and at most one part in mostShare.
	leastHeadroom, leastShare, mostShare = 32 << 20, 16, 4
	// The size of a seat's files is remembered for leastMemory, and longer for each file that had to be listed.
	leastMemory, memoryPerFile = 2 * time.Second, 10 * time.Millisecond
)

// Headroom is the file system for the volume server of one disk. It hides the free space that a seat on that disk needs. So blobs
// never take that space, and neither do vacuums or repairs, which may use the volume server's own reserve.
type Headroom struct {
	vfs.FS
	Path string

	mu        sync.Mutex // never held during a call to the disk
	seatBytes uint64
	dueAt     time.Time
}

// Usage implements vfs.FS.
func (h *Headroom) Usage(name string) (vfs.Usage, error) {
	u, err := h.FS.Usage(name)
	if err != nil {
		return u, err
	}
	if seat := h.measure(); seat > 0 {
		kept := min(u.FreeBytes, max(min(leastHeadroom, u.TotalBytes/leastShare), min(seat, u.TotalBytes/mostShare)))
		u.FreeBytes, u.WithheldBytes = u.FreeBytes-kept, u.WithheldBytes+kept
	}
	return u, nil
}

// measure returns the size of the databases of seats on the disk. Only one caller at a time looks, and the others get the last result.
func (h *Headroom) measure() uint64 {
	h.mu.Lock()
	bytes, due := h.seatBytes, !time.Now().Before(h.dueAt)
	if due {
		h.dueAt = time.Now().Add(leastMemory)
	}
	h.mu.Unlock()
	if !due {
		return bytes
	}
	bytes = 0
	entries, _ := h.ReadDir(h.Path) // the probes report a disk that can't be read
	for _, e := range entries {
		if name := e.Name(); e.IsDir() && (strings.HasPrefix(name, seatPrefix) || name == "master" || name == "filer") {
			bytes += h.sizeOf(path.Join(h.Path, name))
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.seatBytes, h.dueAt = bytes, h.dueAt.Add(time.Duration(len(entries))*memoryPerFile)
	return bytes
}

func (h *Headroom) sizeOf(dir string) (bytes uint64) {
	entries, _ := h.ReadDir(dir)
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if e.IsDir() {
			bytes += h.sizeOf(name)
		} else if info, err := h.Stat(name); err == nil && path.Ext(name) == ".db" { // logs and reserve files are bounded
			bytes += max(storedBytes(info), 1)
		}
	}
	return bytes
}

// storedBytes leaves out the holes of a file. bbolt extends its files far beyond what it has written.
func storedBytes(info os.FileInfo) uint64 {
	const blockBytes = 512
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(st.Blocks) * blockBytes
	}
	return uint64(info.Size())
}
