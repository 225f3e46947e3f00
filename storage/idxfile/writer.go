package idxfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

const (
	// maxWaiting bounds the bytes of each file that wait for room on a full disk.
	maxWaiting = 4 << 20
	// fewSeals are so few bytes that they are not worth opening `.crc` for.
	fewSeals = 64 * sealedSize
)

// Writer appends to a File. The file is derived, so an error is not fatal: the writer keeps it and writes no more, and the next
// open completes the file from the log. For room on a full disk it waits.
type Writer struct {
	File
	ReadOnly bool  // nothing is written, and that is no error
	Dirty    bool  // Idx has bytes that were never synced
	Err      error // why nothing is written any more

	entries   []byte // that follow Length
	seals     []byte // from the row firstSeal on
	firstSeal int64
	ahead     []byte // rows of `.crc` that Recover has read, for the next entries
}

// Add appends an entry, in memory at first.
func (w *Writer) Add(e Entry) {
	if w.ReadOnly || w.Err != nil {
		return
	}
	w.entries = e.AppendTo(w.entries)
	w.addSeal(w.rows()-1, w.seal(w.entries[len(w.entries)-EntrySize:], e.Sum))
	if len(w.entries)%chunkBytes == 0 {
		_ = w.Flush(false) // the next Flush reports it
	}
}

// Recover is Add for a record that `.idx` has lost. If `.crc` still has its row, that sum stays: it is the older one. Trim follows.
func (w *Writer) Recover(e Entry) {
	if len(w.ahead) == 0 {
		w.ahead = make([]byte, chunkBytes)
		w.readChecksums(w.CRCName, w.ahead, w.rows()*sealedSize)
	}
	stored := binary.BigEndian.Uint64(w.ahead)
	if sum := record.Sum(stored); sum != 0 && w.seal(e.AppendTo(w.entries[len(w.entries):]), sum) == stored {
		e.Sum = sum
	}
	w.ahead = w.ahead[sealedSize:]
	w.Add(e)
}

func (w *Writer) rows() int64 { return (w.Length + int64(len(w.entries))) / EntrySize }

// Rewrite replaces a row that a Reader has handed out.
func (w *Writer) Rewrite(row Row) {
	if row.State == Sealed || w.ReadOnly || w.Err != nil {
		return
	}
	entry := row.AppendTo(make([]byte, 0, EntrySize))
	switch {
	case row.State == Mended:
		_, w.Err = w.Idx.WriteAt(entry, row.Number*EntrySize)
		w.Dirty = true
	case row.State == Unreadable && row.Number%entriesPerPage == 0:
		_ = w.restorePage(row.Number) // readers go on rebuilding these rows, and a scrub reports the page
	}
	w.addSeal(row.Number, w.seal(entry, row.Sum))
}

func (w *Writer) addSeal(number int64, seal uint64) {
	if number != w.firstSeal+int64(len(w.seals)/sealedSize) || len(w.seals) >= maxWaiting {
		w.flushSeals()
		w.firstSeal, w.seals = number, w.seals[:0]
	}
	if w.seals = binary.BigEndian.AppendUint64(w.seals, seal); len(w.seals)%chunkBytes == 0 {
		w.flushSeals()
	}
}

// flushSeals writes to `.crc`. After an error the rows wait for the next call.
func (w *Writer) flushSeals() {
	if len(w.seals) == 0 || w.CRCName == "" {
		return
	}
	f, err := w.FS.OpenFile(w.CRCName, os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return
	}
	defer f.Close()
	if writeSeals(f, w.seals, w.firstSeal*sealedSize) == nil {
		w.firstSeal, w.seals = w.firstSeal+int64(len(w.seals)/sealedSize), w.seals[:0]
	}
}

// Flush writes the entries that were added. Their checksums follow when some have gathered, or with all.
func (w *Writer) Flush(all bool) error {
	if all || len(w.seals) >= fewSeals {
		w.flushSeals() // first, so that a kill leaves no entry without its seal
	}
	if w.Err != nil || len(w.entries) == 0 {
		return w.Err
	}
	w.Dirty = true
	_, err := w.Idx.WriteAt(w.entries, w.Length)
	if vfs.IsUnreadable(err) && vfs.IsBadPage(w.Idx, w.Length) {
		if w.flushSeals(); w.restorePage(w.Length/EntrySize) == nil {
			_, err = w.Idx.WriteAt(w.entries, w.Length)
		}
	}
	if err != nil {
		err = fmt.Errorf("append to %s: %w", w.Idx.Name(), record.DiskError(err))
		if !errors.Is(err, record.ErrNoSpace) || len(w.entries) >= maxWaiting {
			w.Err, w.entries = err, nil
		}
		return err
	}
	w.Length, w.entries = w.Length+int64(len(w.entries)), w.entries[:0]
	return nil
}

// Truncate cuts `.idx` to so many bytes, all of which were flushed. It is durable, so that no crash brings back entries that are to
// be written over. Trim follows.
func (w *Writer) Truncate(to int64) error {
	if w.Length = to; !w.ReadOnly && w.Err == nil {
		w.Err = shorten(w.Idx, to)
	}
	return w.Err
}

// Trim cuts the rows off `.crc` that have no entry: other records may come with the same entries.
func (w *Writer) Trim() {
	w.flushSeals()
	if w.seals, w.ahead = nil, nil; w.ReadOnly {
		return
	}
	if f, err := w.FS.OpenFile(w.CRCName, os.O_RDWR, 0); err == nil {
		defer f.Close()
		_ = shorten(f, w.rows()*sealedSize) // what stays is written over
	}
}

func shorten(f vfs.File, to int64) error {
	if size, err := f.Size(); err != nil || size <= to {
		return err
	}
	return errors.Join(f.Truncate(to), f.Sync())
}

// Sync flushes, and makes `.idx` durable.
func (w *Writer) Sync() error {
	if err := w.Flush(true); err != nil || !w.Dirty {
		return err
	}
	w.Err, w.Dirty = w.Idx.Sync(), false
	return w.Err
}

// Close syncs `.idx` and closes it.
func (w *Writer) Close() error { return errors.Join(w.Sync(), w.Idx.Close()) }
