package disk

import (
	"sync/atomic"
	"time"

	"weed/internal/disk/vfs"
)

const (
	// longBytes is the length from which a range waits for its turn. A shorter range costs a spinning disk less than half a seek.
	longBytes = 512 << 10
	// turnBytes are read in one turn.
	turnBytes = 8 << 20
	// maxCold long ranges are in a disk's queue at a time. That keeps flash busy, and a small read waits only for these few.
	maxCold = 4

	// flashRate, in bytes per second, is more than any spinning disk delivers.
	flashRate = 400 << 20
	// A disk counts as flash from flashScore on: see coldReads.score. Then one load in sampleEvery still tests that.
	flashScore, maxScore, sampleEvery = 4, 8, 32
)

// coldReads orders the long reads of one disk that the page cache can't serve. Both channels are semaphores.
type coldReads struct {
	queued chan struct{}
	// asking is held while a range is passed to the disk, so that the pieces of two ranges do not alternate.
	asking chan struct{}
	// score rises with each range that arrives at flashRate, and falls with each slower range. Linux's own flag for spinning disks is
	// no help, because most virtual disks have it set.
	score atomic.Int32
	loads atomic.Uint32
	spins atomic.Bool // see Watch.NoteSpins
}

func newColdReads() *coldReads {
	return &coldReads{queued: make(chan struct{}, maxCold), asking: make(chan struct{}, 1)}
}

// pays reports whether a load should ask for its range. Flash is better off with the kernel's read-ahead, which fills the page cache
// in larger units, and so takes less CPU.
func (c *coldReads) pays() bool {
	return c.score.Load() < flashScore || c.loads.Add(1)%sampleEvery == 0
}

// note learns from the time that a range has taken. An update that is lost in a race does no harm.
func (c *coldReads) note(length int64, took time.Duration) {
	step := int32(-1)
	if took < time.Duration(length)*time.Second/flashRate {
		step = 1
	}
	c.score.Store(min(max(c.score.Load()+step, 0), maxScore))
}

// acquire waits for a semaphore. It returns false if reads hang.
func (w *Watch) acquire(semaphore chan struct{}) bool {
	for {
		changed := w.Changed()
		if w.ReadsHang() {
			return false
		}
		select {
		case semaphore <- struct{}{}:
			return true
		case <-changed:
		}
	}
}

// cachedFile is a file of vfs.OS on Linux.
type cachedFile interface {
	vfs.Prefetcher
	// Cached reports whether all of a range is in memory.
	Cached(offset, length int64) bool
}

// Load brings a range into the page cache with as few seeks as possible. The kernel's own read-ahead fetches small pieces, which a
// spinning disk serves in turns with the pieces of other readers. Load reports no error, because the reads that follow do.
func (d *dataFile) Load(offset, length int64) {
	file, ok := d.File.(cachedFile)
	if !ok || !d.watch.cold.pays() {
		return
	}
	for ; length > 0; offset, length = offset+turnBytes, length-turnBytes {
		if n := min(length, turnBytes); n < longBytes {
			d.Prefetch(offset, n) // for a short range, the advice costs less than a look at the cache
		} else if !file.Cached(offset, n) {
			d.loadInTurn(offset, n)
		}
	}
}

// NoteSpins passes the result of Spins on to the disk's files.
func (w *Watch) NoteSpins(spins bool) { w.cold.spins.Store(spins) }

// Spins is for vfs.Spins.
func (d *dataFile) Spins() bool { return d.watch.cold.spins.Load() }

// Cached is for vfs.Cached.
func (d *dataFile) Cached(offset, length int64) bool { return vfs.Cached(d.File, offset, length) }

func (d *dataFile) loadInTurn(offset, length int64) {
	w := d.watch
	if !w.acquire(w.cold.queued) {
		return
	}
	defer func() { <-w.cold.queued }()
	if !w.acquire(w.cold.asking) {
		return
	}
	began := time.Now()
	d.Prefetch(offset, length)
	<-w.cold.asking
	// The turn ends when the end of the range has arrived. The very last page may have come earlier, with the next record.
	if _, err := d.ReadAt(make([]byte, 1), offset+length-1-vfs.HoleBytes); err == nil {
		w.cold.note(length, time.Since(began))
	}
}

// Prefetch implements vfs.Prefetcher. It counts as a read, because it blocks when the disk's queue is full.
func (d *dataFile) Prefetch(offset, length int64) {
	length = d.bad.spared(offset, length)
	if file, ok := d.File.(vfs.Prefetcher); ok && length > 0 && d.watch.Enter(Read) == nil {
		file.Prefetch(offset, length)
		d.watch.lanes[Read].leave(oneLess) // the disk has completed nothing yet
	}
}
