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

const (
	// behindBatchBytes is how much a WriteBehind collects. A job that reads the same disk then needs few seeks.
	behindBatchBytes = 16 << 20
	behindPieceBytes = 1 << 20
)

// WriteBehind writes a growing file to the disk while its owner fills the file. Otherwise the page cache would take gigabytes, and the
// last Sync would hold up the clients of the disk for so long that the disk counts as failed. Two batches at most wait in the page cache.
//
// One goroutine calls its methods, and calls Wait before it closes the file.
type WriteBehind struct {
	File File
	// Turn is called before so many bytes go to the disk, in another goroutine. Its error ends the work. It may be nil.
	Turn func(n int) error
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

func (w *WriteBehind) write(from, end int64) (err error) {
	for ; from < end && err == nil; from += behindPieceBytes {
		n := min(behindPieceBytes, end-from)
		if w.Turn != nil {
			err = w.Turn(int(n))
		}
		if err == nil {
			err = WriteBack(w.File, from, n)
		}
	}
	return err
}

// Wait waits for the batch in flight, and returns the first error of any batch.
func (w *WriteBehind) Wait() error {
	if w.running != nil {
		w.err, w.running = <-w.running, nil
	}
	return w.err
}
