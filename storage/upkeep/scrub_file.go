package upkeep

import "weed/storage/record"

// keptBytes covers a chunk of the default size, and the window that is read after it.
const keptBytes = 6 << 20

// forwardFile turns the reads of a scrub into one forward pass over the disk. A scanner reads the start of a long record, then its end, and
// then its data. Without the page cache, each of those steps would cost a seek, and the start would be read twice.
type forwardFile struct {
	*record.ColdFile
	start int64
	kept  []byte // from start on, at most twice keptBytes
}

// forget makes the next read go to the disk.
func (f *forwardFile) forget() { f.kept = f.kept[:0] }

func (f *forwardFile) end() int64 { return f.start + int64(len(f.kept)) }

// ReadAt implements io.ReaderAt for reads of up to record.WindowSize bytes.
func (f *forwardFile) ReadAt(p []byte, offset int64) (n int, err error) {
	until := offset + int64(len(p))
	if len(f.kept) == 0 || offset < f.start || until-f.end() > keptBytes {
		f.start, f.kept = offset, f.kept[:0]
	}
	for f.end() < until && err == nil {
		if err = f.extend(int(min(until-f.end(), record.WindowSize))); err != nil && f.end() < offset && f.Stopped == nil {
			// A bad sector before the range says nothing about the range.
			f.start, f.kept, err = offset, f.kept[:0], nil
		}
	}
	if offset < f.end() {
		n = copy(p, f.kept[offset-f.start:])
	}
	return n, err
}

// extend reads the next n bytes.
func (f *forwardFile) extend(n int) error {
	if drop := len(f.kept) - keptBytes; drop+n > keptBytes {
		f.start, f.kept = f.start+int64(drop), f.kept[:copy(f.kept, f.kept[drop:])]
	}
	had, at := len(f.kept), f.end()
	f.kept = append(f.kept, make([]byte, n)...)
	got, err := f.ColdFile.ReadAt(f.kept[had:], at)
	f.kept = f.kept[:had+got]
	return err
}
