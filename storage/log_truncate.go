package storage

import (
	"errors"
	"fmt"
	"io"
	"sort"

	"weed/storage/index"
	"weed/storage/record"
)

// Truncate removes what lies behind an offset, as durably as the policy asks for. An offset that is not in the log is an
// error that changes nothing. After any other one the log may be as long as before, and the volume is read-only. A log that is
// cut below the Floor of its Origin is the beginning of one of that Origin, no more.
func (l *Log) Truncate(to int64) error {
	v := l.v
	skipped := v.Origin().Skipped
	if begin := v.superblock.Length() + skipped; to < begin || to > l.End() {
		return fmt.Errorf("cut volume %d to byte %d, which is %d long and begins at byte %d", v.id, to, l.End(), begin)
	}
	to -= skipped
	if to < v.stats.length.Load() {
		// First, and durably: an index file that knows more than the log is taken for a sign of damage.
		if err := l.rewind(to); err != nil {
			err = fmt.Errorf("cut volume %d: %w", v.id, err)
			l.diskFailed(err)
			return err
		}
	}
	entries := l.pending.entries
	n := len(entries)
	for n > 0 && entries[n-1].end > to {
		n--
	}
	l.whole = v.stats.length.Load()
	if n > 0 {
		l.whole = entries[n-1].end
	}
	l.pending.keep(n)
	l.end, l.uncut = to, true
	if err := l.cut(); err != nil {
		err = fmt.Errorf("cut volume %d: %w", v.id, diskError(err))
		l.diskFailed(err)
		return err
	}
	return nil
}

// rewind takes back the records that were published and end behind an offset: in the index file, durably, in the
// index, and in what a clean shutdown vouched for.
func (l *Log) rewind(to int64) error {
	v := l.v
	if _, err := l.mendIdx(); err != nil {
		return err
	}
	idxBytes, end, err := l.idxLengthAt(to)
	if err != nil {
		return err
	}
	v.metaMu.Lock()
	if v.meta.Clean != nil && v.meta.Clean.DatBytes > end {
		err = v.markClean(end, min(idxBytes, v.meta.Clean.IdxBytes))
	}
	v.metaMu.Unlock()
	if err == nil {
		err = l.idx.truncate(idxBytes)
	}
	if err != nil {
		return err
	}
	loader, err := l.loadIdxAgain()
	if err != nil {
		return err
	}
	v.publishIndex(loader)
	v.setLength(end)
	v.readOnly.noteFilled(v.cfg.Now)
	return nil
}

// idxLengthAt returns how long the index file is up to the last record that ends at an offset or before it, and where
// that record ends.
func (l *Log) idxLengthAt(to int64) (idxBytes, end int64, err error) {
	loose, end := int64(0), l.v.superblock.Length()
	if l.v.foreign && l.v.meta.Clean != nil { // entries in any order
		loose, end = l.v.meta.Clean.IdxBytes, l.v.meta.Clean.DatBytes
	}
	endOf := func(i int) int64 {
		var b [idxEntrySize]byte
		if e := record.ReadFull(l.idx.f, b[:], loose+int64(i)*idxEntrySize); e != nil {
			err = e
			return to + 1
		}
		e := parseIdxEntry(b[:])
		return int64(e.offset)*record.Alignment + record.LengthOf(l.v.superblock.Version, e.bodySize())
	}
	n := sort.Search(int((l.idx.at-loose)/idxEntrySize), func(i int) bool { return endOf(i) > to })
	if n > 0 && err == nil {
		end = endOf(n - 1)
	}
	if err == nil && end > to {
		err = &CorruptError{Path: l.v.dat().Name(), Offset: to, Reason: "it would have to be cut where another program wrote it"}
	}
	return loose + int64(n)*idxEntrySize, end, err
}

// loadIdxAgain reads the whole index file.
func (l *Log) loadIdxAgain() (*index.Loader, error) {
	loader := index.NewLoader()
	err := readIdx(io.NewSectionReader(l.idx.f, 0, l.idx.at), func(e idxEntry) { e.loadInto(loader) })
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", l.idx.f.Name(), err)
	}
	return loader, nil
}

// readIdx hands each entry of an index file that is known to be good to apply.
func readIdx(from io.Reader, apply func(idxEntry)) error {
	buf := make([]byte, 64<<10)
	for {
		n, err := io.ReadFull(from, buf)
		for i := 0; i+idxEntrySize <= n; i += idxEntrySize {
			apply(parseIdxEntry(buf[i:]))
		}
		switch {
		case err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		case err != nil:
			return err
		}
	}
}
