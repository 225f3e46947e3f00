package disk

import (
	"errors"
	"io/fs"
	"path"
	"sync"
	"syscall"
	"time"

	"weed/internal/disk/vfs"
)

// The pause after a count is at least countEvery, and pausePerCount times as long as the count has taken.
const countEvery, pausePerCount = 5 * time.Second, 100

// reportsSharing is true for the file systems on which vfs.SharedBytes finds all reflink copies and snapshots.
func (m Mount) reportsSharing() bool { return m.Type == "xfs" || m.Type == "btrfs" }

// sharing counts the bytes of a directory's files that a removal would not free.
type sharing struct {
	bytesOf func(name string) (int64, error) // vfs.SharedBytes

	mu      sync.Mutex
	last    sharedCount
	running bool
	next    time.Time
}

type sharedCount struct {
	began time.Time // zero before the first count has ended
	bytes uint64
	err   error
}

// latest returns the last count, and begins another count if that is due.
func (s *sharing) latest(fsys vfs.FS, dir string) sharedCount {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running || time.Now().Before(s.next) {
		return s.last
	}
	s.running = true
	go func() { // nobody may wait for a disk that hangs
		c := sharedCount{began: time.Now()}
		c.bytes, c.err = s.count(fsys, dir)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.last, s.running, s.next = c, false, time.Now().Add(min(max(countEvery, pausePerCount*time.Since(c.began)), time.Hour))
	}()
	return s.last
}

func (s *sharing) count(fsys vfs.FS, dir string) (sum uint64, _ error) {
	entries, err := fsys.ReadDir(dir)
	for _, entry := range entries {
		info, err := entry.Info()
		// No vacuum replaces the server's own hidden files, such as the reserve.
		if err != nil || !info.Mode().IsRegular() || info.Size() < leastRemoval || entry.Name()[0] == '.' {
			continue
		}
		shared := info.Size()
		if st, ok := info.Sys().(*syscall.Stat_t); !ok || st.Nlink == 1 {
			shared, err = s.bytesOf(path.Join(dir, entry.Name()))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
		sum += uint64(shared)
	}
	return sum, err
}
