package vfs

// WriteBacker is what files of OS offer on Linux, to empty the page cache a little at a time.
type WriteBacker interface {
	// WriteBack returns when the disk has taken a range. The range is not durable before a Sync. An error counts like a failed Sync.
	WriteBack(offset, length int64) error
}

// Prefetcher is what files of OS offer on Linux, to read a long range with one seek.
type Prefetcher interface {
	// Prefetch advises the system to read a range into the page cache. It does not wait for the disk.
	Prefetch(offset, length int64)
}

// WriteBack writes a range of a file to the disk. It syncs a file that is no WriteBacker.
func WriteBack(f File, offset, length int64) error {
	if w, ok := f.(WriteBacker); ok {
		return w.WriteBack(offset, length)
	}
	return f.Sync()
}

// Runs calls do for each piece of a range of a file, when the disk has time for that piece: see iosched. It returns the first error.
type Runs func(offset, length int64, do func(offset, n int64) error) error

// InTurns returns Runs that call turn before each piece. turn may be nil.
func InTurns(turn func(n int) error) Runs {
	return func(offset, length int64, do func(offset, n int64) error) (err error) {
		for end := offset + length; offset < end && err == nil; offset += behindPieceBytes {
			n := min(behindPieceBytes, end-offset)
			if turn != nil {
				err = turn(int(n))
			}
			if err == nil {
				err = do(offset, n)
			}
		}
		return err
	}
}

// A Loader is a file that can read a long range with one seek: see disk.FS.
type Loader interface {
	// Load returns when a range is in memory, or can't be read.
	Load(offset, length int64)
}

// Load is Loader.Load, for a file that can do it.
func Load(f File, offset, length int64) {
	if l, ok := f.(Loader); ok && length > 0 {
		l.Load(offset, length)
	}
}

// Allocate gives a range of a file its blocks, where the file system gains by that. The file keeps its length, and Truncate frees the
// blocks beyond it. It is only advice.
func Allocate(f File, offset, length int64) {
	if a, ok := f.(interface{ Allocate(offset, length int64) }); ok {
		a.Allocate(offset, length)
	}
}

// Spins reports whether a file is known to be on a spinning disk.
func Spins(f File) bool {
	s, ok := f.(interface{ Spins() bool })
	return ok && s.Spins()
}

// Cached reports whether all of a range is known to be in memory.
func Cached(f File, offset, length int64) bool {
	c, ok := f.(interface {
		Cached(offset, length int64) bool
	})
	return ok && c.Cached(offset, length)
}

// RunBytes is how much a Pass reads with one seek. The seek then takes an eighth of a spinning disk's time.
const RunBytes = 8 << 20

// A Pass reads a range of a file from its beginning to its end. The disk reads whole runs into the page cache, so the reader needs
// only a small buffer. A Pass has no state, and each request of a remote reader may have its own.
type Pass struct {
	Begin, End int64
	// Done is where the bytes end that are not needed again. They leave the page cache, so that they push out no run that is still needed.
	Done int64
	Runs Runs
}

// Preload comes before a read. It loads the runs that begin within the range of that read. The error is that of Runs.
func (p Pass) Preload(f File, offset, length int64) (err error) {
	first := p.Begin + (offset-p.Begin+RunBytes-1)/RunBytes*RunBytes
	for at := first; at < min(offset+length, p.End) && err == nil; at += RunBytes {
		if p.Done > p.Begin {
			Uncache(f, p.Begin, p.Done-p.Begin)
		}
		if n := min(RunBytes, p.End-at); !Cached(f, at, n) {
			err = p.Runs(at, n, func(offset, n int64) error {
				Load(f, offset, n)
				return nil
			})
		}
	}
	return err
}

const (
	// behindBatchBytes is how much a WriteBehind collects. A job that reads the same disk then needs few seeks.
	behindBatchBytes = RunBytes
	behindPieceBytes = 1 << 20
)

// WriteBehind writes a growing file to the disk while its owner fills the file. Otherwise the page cache would take gigabytes, and the
// last Sync would hold up the clients of the disk for so long that the disk counts as failed. Two batches at most wait in the page cache.
//
// One goroutine calls its methods, and calls Wait before it closes the file.
type WriteBehind struct {
	File File
	// Runs schedules the writes, in another goroutine. Its error ends the work. It may be nil.
	Runs Runs
	Cold bool  // nobody reads the file from the page cache soon, so what is written leaves it
	From int64 // where the next batch begins

	running chan error // of the batch in flight, nil for none
	err     error
}

// Wrote notes that the file is written up to end. It starts a batch when that is due, and first waits for the batch before.
func (w *WriteBehind) Wrote(end int64) error {
	if end-w.From < behindBatchBytes {
		return w.err
	}
	return w.start(end)
}

// Finish writes all whole pieces below end. The caller's Sync writes the rest.
func (w *WriteBehind) Finish(end int64) error {
	if err := w.start(end); err != nil {
		return err
	}
	return w.Wait()
}

func (w *WriteBehind) start(end int64) error {
	end -= end % behindPieceBytes // the last page would be written twice
	if err := w.Wait(); err != nil || end <= w.From {
		return err
	}
	from, result := w.From, make(chan error, 1)
	w.From, w.running = end, result
	go func() { result <- w.write(from, end) }()
	return nil
}

func (w *WriteBehind) write(from, end int64) error {
	runs := w.Runs
	if runs == nil {
		runs = InTurns(nil)
	}
	if w.Cold {
		defer Uncache(w.File, 0, end)
	}
	return runs(from, end-from, func(offset, n int64) error { return WriteBack(w.File, offset, n) })
}

// Wait waits for the batch in flight, and returns the first error of any batch.
func (w *WriteBehind) Wait() error {
	if w.running != nil {
		w.err, w.running = <-w.running, nil
	}
	return w.err
}
