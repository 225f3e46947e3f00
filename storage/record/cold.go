package record

import "weed/internal/disk/vfs"

// Pace holds a reader of a log back: it is called before n bytes are read, and ends the reading by an error.
type Pace func(n int) error

// ColdFile reads what is on the disk. A page that is in the cache would hide that the disk has lost it, so it is
// dropped first; and again behind, so that a scrub does not push out what readers use.
type ColdFile struct {
	vfs.File
	Pace    Pace  // may be nil
	Stopped error // what Pace has returned
}

// ReadAt implements io.ReaderAt.
func (f *ColdFile) ReadAt(p []byte, offset int64) (int, error) {
	if f.Pace != nil {
		if err := f.Pace(len(p)); err != nil {
			f.Stopped = err
			return 0, err
		}
	}
	if cached, ok := f.File.(vfs.Uncacher); ok {
		// It is advice: where it is not taken, the bytes are still checked.
		_ = cached.Uncache(offset, int64(len(p)))
		defer func() { _ = cached.Uncache(offset, int64(len(p))) }()
	}
	return f.File.ReadAt(p, offset)
}
