package storage

import (
	"errors"
	"io"
	"os"
	"sort"

	"weed/internal/blob"
	"weed/internal/vfs"
	"weed/storage/index"
	"weed/storage/record"
)

// The index is made of headers, which no checksum covers. One that had flipped when recovery read it, before it was in
// `.idx`, is mended like all that other copies have otherwise; what the index has learnt from it is corrected then.

// correctIndex has the index tell of the record at an offset what its header says, which is known to be right. It does
// nothing if it does so. Errors: ErrUnfit for an index of another program, ErrCompacting if there is something to correct
// meanwhile, ErrCompacted when the log is replaced or cut, ErrClosed, or the disk's.
func (v *Volume) correctIndex(of *content, offset int64, h record.Header) error {
	return v.exclusively(func() error {
		if v.content.Load() != of {
			return ErrCompacted
		}
		return v.log.correctIndex(entryOf(h, offset))
	})
}

func (l *Log) correctIndex(right idxEntry) error {
	w := l.idx
	if l.v.foreign || w.off {
		return ErrUnfit
	}
	flushed := w.flush()
	number, wrong, err := findEntry(w.f, w.at, right.offset)
	if err == nil && wrong == right { // whether there is room for others or not
		return nil
	}
	if err := errors.Join(flushed, err); err != nil {
		return err
	}
	if !l.v.compacting.CompareAndSwap(false, true) { // it goes by the index
		return ErrCompacting
	}
	defer l.v.compacting.Store(false)
	w.dirty = true
	if _, err := w.f.WriteAt(right.appendTo(nil), number*idxEntrySize); err != nil {
		return diskError(err)
	}
	if err := l.correctSums(number); err != nil {
		return err
	}
	if err := w.sync(); err != nil {
		return err
	}
	l.v.cfg.Logger.Warn("an entry of the index was made of a damaged header, and is corrected", "volume", l.v.id,
		"offset", int64(right.offset)*record.Alignment, "key", right.key, "was", wrong.key)
	return l.indexAnew(wrong.key, right.key)
}

// correctSums makes the sums of the block that has an entry those of what the file has now.
func (l *Log) correctSums(entry int64) error {
	w := l.idx
	if w.sums == nil {
		return nil
	}
	block := entry / sumRecords
	entries := make([]byte, min(sumBlockBytes, w.at-block*sumBlockBytes))
	if err := record.ReadFull(w.f, entries, block*sumBlockBytes); err != nil {
		return err
	}
	w.sums.replaced(int(block), entries)
	return nil
}

// indexAnew finds the last entry of each of two keys in the index file, and makes it what the index says.
func (l *Log) indexAnew(keys ...blob.Key) error {
	last := make(map[blob.Key]idxEntry, len(keys))
	for _, key := range keys {
		last[key] = idxEntry{key: key, size: tombstoneSize}
	}
	buf := make([]byte, idxFlushBytes)
	for at := int64(0); at < l.idx.at; at += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), l.idx.at-at)]
		if err := record.ReadFull(l.idx.f, buf, at); err != nil {
			return err
		}
		for i := 0; i+idxEntrySize <= len(buf); i += idxEntrySize {
			e := parseIdxEntry(buf[i:])
			if _, asked := last[e.key]; asked {
				last[e.key] = e
			}
		}
	}
	for key, e := range last {
		if e.deleted() {
			l.v.index().Delete(key)
		} else {
			l.v.index().Put(key, index.Location{Offset: e.offset, Size: uint32(e.size)})
		}
	}
	l.v.reindexed.Add(1)
	return nil
}

// findEntry finds the entry of the record at an offset, in units of record.Alignment, among the first bytes of an index
// file whose entries are in the order of the log. ErrUnfit: there is none.
func findEntry(f vfs.File, idxBytes int64, offset uint32) (number int64, e idxEntry, err error) {
	read := func(i int64) idxEntry {
		var b [idxEntrySize]byte
		if err == nil {
			err = record.ReadFull(f, b[:], i*idxEntrySize)
		}
		return parseIdxEntry(b[:])
	}
	n := idxBytes / idxEntrySize
	number = int64(sort.Search(int(n), func(i int) bool { return read(int64(i)).offset >= offset }))
	if err == nil && number < n {
		e = read(number)
	}
	if err == nil && (number == n || e.offset != offset) {
		err = ErrUnfit
	}
	return number, e, err
}

// ErrUnvouched: the index says of a record something else than both copies do, and it is not known what was written: the sum
// of its run of records is not, or not that of what is there.
var ErrUnvouched = errors.New("the index and the log differ, and nothing tells which one is right")

// vouched returns nil if the header of a record is what was written, as far as the sum of its run of records tells, though
// the index has learnt something else. Errors: ErrUnfit if the header is another one here, ErrUnvouched, or the disk's.
func (m *mending) vouched() error {
	var b [record.HeaderSize]byte
	if err := record.ReadFull(m.content.dat, b[:], m.offset); err != nil {
		return err
	}
	if record.ParseHeader(b[:]) != m.header {
		return ErrUnfit
	}
	run, err := m.v.RestBlockOf(m.offset)
	if err == nil && (run.Sum == 0 || run.Sum != run.Here) {
		err = ErrUnvouched
	}
	return err
}

// RestBlockOf returns the run of records that has the one at an offset, as far as the index file knows it, with its sums.
func (v *Volume) RestBlockOf(offset int64) (b RestBlock, err error) {
	f, err := v.fs.OpenFile(v.base+".idx", os.O_RDONLY, 0)
	if err != nil {
		return b, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return b, err
	}
	entry, _, err := findEntry(f, size, uint32(offset/record.Alignment))
	if err != nil {
		return b, err
	}
	return v.restBlock(io.NewSectionReader(f, 0, size), int(entry/sumRecords))
}
