package disk

import (
	"io/fs"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weed/internal/disk/vfs"
)

const (
	// leastRemoval is the size from which a removed file is followed. The space of a smaller file is lost among other changes.
	leastRemoval = 1 << 20
	// freeingTime is how long a file system may take to free a file. btrfs does it with its next commit, by default within 30 seconds.
	freeingTime = 45 * time.Second
	// removalMemory is how long a file is followed. Vacuums are then tried again.
	removalMemory = 12 * time.Hour
	// Unfreed files matter from mostUnfreed on, or from one part in unfreedShare of the free space.
	mostUnfreed, unfreedShare = 1 << 30, 8
	mostRemovals              = mostUnfreed / leastRemoval
	// A disk is nearly full with less spare space than about four full volumes: one part in tightShare, and at most mostTightBytes.
	tightShare, mostTightBytes = 4, 128 << 30
)

// removals finds out whether the files that a directory removes give their space back. They don't while a snapshot holds them, and each
// vacuum then takes more space than it frees.
//
// The measure is the foreign space: what is used of the disk, less the directory's own files. Own writes do not change it. It grows by the
// size of a removed file until the file system has freed that file.
type removals struct {
	ownBytes atomic.Int64 // written less removed. The files only grow at their ends

	mu      sync.Mutex
	pending []removal
}

type removal struct {
	file           fs.FileInfo
	bytes, foreign int64 // foreign is as of the moment before
	at             time.Time
	// shared says that the file system has named these bytes as shared. Changes of the free space then say nothing about them.
	shared bool
}

// mayHaveSnapshots is false for the file systems on which only a hard link or a reflink copy keeps a removed file. There the writes of other
// programs can't pass for a snapshot.
func (m Mount) mayHaveSnapshots() bool {
	return !m.IsVolatile() && !slices.Contains([]string{"ext2", "ext3", "ext4", "xfs"}, m.Type)
}

// removing runs a call that removes a file, or that replaces it.
func (f *FS) removing(name string, call func() error) error {
	const blockBytes = 512
	info, err := f.inner.Stat(name)
	if err != nil || !info.Mode().IsRegular() {
		return call()
	}
	var before vfs.Usage
	r := removal{file: info, bytes: info.Size(), at: time.Now()}
	if st, ok := info.Sys().(*syscall.Stat_t); ok && (st.Nlink > 1 || f.Mount.mayHaveSnapshots()) {
		if r.bytes = min(r.bytes, st.Blocks*blockBytes); r.bytes >= leastRemoval {
			before, _ = f.inner.Usage(path.Dir(name)) // without it the file is not followed
			r.foreign = usedBytes(before) - f.removals.ownBytes.Load()
		}
	}
	var shared int64
	if before.TotalBytes == 0 && r.bytes >= leastRemoval && f.Mount.reportsSharing() {
		shared, _ = f.sharing.bytesOf(name) // without it the file is not followed
	}
	if err := call(); err != nil {
		return err
	}
	if f.removals.ownBytes.Add(-r.bytes); before.TotalBytes > 0 {
		f.removals.follow(r)
	} else if shared >= leastRemoval {
		r.bytes, r.shared = shared, true
		f.removals.follow(r)
	}
	return nil
}

// Unfreed returns the size of the removed files whose space has not come back, or 0 if that is too little to matter. lasts says that
// the file system has had the time to free so much. spareBytes is what new blobs may take of the disk.
//
// On a disk that is nearly full, the files count whose space would not come back. Each restart and each removalMemory would otherwise
// allow another vacuum, until the disk is full.
func (f *FS) Unfreed(dir string, u vfs.Usage, spareBytes uint64) (bytes uint64, lasts bool) {
	bytes, lasts = f.removals.unfreed(u, time.Now())
	tight := spareBytes < min(u.TotalBytes/tightShare, mostTightBytes)
	if !f.Mount.reportsSharing() || !tight && !lasts {
		return bytes, lasts
	}
	switch c := f.sharing.latest(f.inner, dir); {
	case c.began.IsZero(): // a pause, until the first count has ended
		return max(bytes, 1), lasts
	case c.err != nil:
	case c.bytes < leastRemoval: // further vacuums free their space, whatever other programs have written meanwhile
		f.removals.forgetBefore(c.began)
		return f.removals.unfreed(u, time.Now())
	case tight && c.bytes >= spareBytes/2:
		return max(bytes, c.bytes), true
	}
	return bytes, lasts
}

func (all *removals) forgetBefore(t time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.pending = slices.DeleteFunc(all.pending, func(r removal) bool { return r.at.Before(t) && (r.shared || time.Since(r.at) >= freeingTime) })
}

// usedBytes is good only for differences. It leaves the size out, because a ZFS dataset shrinks by what its snapshots hold.
func usedBytes(u vfs.Usage) int64 { return -int64(u.FreeBytes + u.WithheldBytes) }

func (all *removals) follow(r removal) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.pending) < mostRemovals { // so many matter in any case
		all.pending = append(all.pending, r)
	}
}

// measure returns the usage of the disk, and forgets the files whose space is back.
func (all *removals) measure(usage func() (vfs.Usage, error)) (vfs.Usage, error) {
	began, own := time.Now(), all.ownBytes.Load()
	u, err := usage()
	if err != nil || u.TotalBytes == 0 {
		return u, err
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	// The lesser figure counts, so that a write or a removal during the call does not look like space that has come back.
	foreign := usedBytes(u) - min(own, all.ownBytes.Load())
	all.pending = slices.DeleteFunc(all.pending, func(r removal) bool {
		enough := r.bytes / 8 // a compressed file gives back only a part of its size
		if began.Sub(r.at) >= freeingTime {
			enough = r.bytes / 2 // over hours, other programs free some space too
		}
		return !r.shared && r.foreign+r.bytes-foreign >= enough || began.Sub(r.at) >= removalMemory
	})
	return u, nil
}

func (all *removals) unfreed(u vfs.Usage, now time.Time) (bytes uint64, lasts bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	var lasting uint64
	for i := range all.pending {
		r := &all.pending[i]
		if !r.shared && vfs.IsAbandoned(r.file) { // a slow download keeps one old log, and other vacuums would still free space
			r.at = now
		} else if bytes += uint64(r.bytes); r.shared || now.Sub(r.at) >= freeingTime {
			lasting += uint64(r.bytes)
		}
	}
	matters := min(u.FreeBytes/unfreedShare+1, mostUnfreed)
	if bytes < matters {
		return 0, false
	}
	return bytes, lasting >= matters
}
