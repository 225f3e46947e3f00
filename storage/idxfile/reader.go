package idxfile

import (
	"encoding/binary"
	"fmt"
	"os"
	"syscall"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// File is an index file with what is needed to check it.
type File struct {
	Idx    vfs.File
	Length int64 // of Idx, in bytes
	Dat    vfs.File
	Super  record.Superblock // of Dat

	// The files of checksums are opened for each use, so that an idle volume needs two descriptors. "" is none.
	FS               vfs.FS
	CRCName, SumName string
}

// seal returns the row of `.crc` for the bytes of an entry. The revision is part of it, because a compaction may bring another
// record of the same key and size to the same place.
func (f *File) seal(entry []byte, sum record.Sum) uint64 {
	return uint64(record.UpdateChecksum(uint32(sum)^uint32(f.Super.Revision), entry))<<32 | uint64(sum)
}

// readChecksums fills b from a file of checksums. What can't be read is zeros: not known.
func (f *File) readChecksums(name string, b []byte, at int64) {
	if clear(b); name == "" {
		return
	}
	if file, err := f.FS.OpenFile(name, os.O_RDONLY, 0); err == nil {
		defer file.Close()
		_, _, _ = vfs.ReadAround(file, b, at)
	}
}

// fromLog returns the entry of the header at an offset. Only a checksum can tell whether it is right.
func (f *File) fromLog(at int64) Entry {
	h, _ := record.ReadHeader(f.Dat, at)
	return EntryOf(h, at, 0)
}

// Row is an entry with its place in the files.
type Row struct {
	Entry
	Number int64
	State  State
}

// State says what the files lack of a Row. Writer.Rewrite brings them up to it.
type State uint8

// Each state lacks more than the one before.
const (
	Sealed     State = iota // nothing
	Unsealed                // `.crc` has something else
	Mended                  // `.idx` has, too
	Unreadable              // `.idx` has a bad sector there
)

// maxStale is how often the log is asked in vain before the checksums are taken for those of another log.
const maxStale = 64

// Reader reads rows in order. An entry that has changed since it was written is handed out as it was.
type Reader struct {
	File
	Row Row // that Next has read
	Err error

	next             int64   // number of the next row
	logEnd           int64   // where its record begins, if the entries form a chain
	mended           uint64  // a bit for each row of this run that mendRun has changed
	stale, staleRuns int     // see maxStale
	buf              []byte  // of both that follow
	entries, seals   []byte  // read, and not handed out yet
	bad              []int64 // the pages of `.idx` among them that could not be read
}

// Read returns a Reader that begins with the row of a number.
func (f File) Read(first int64) *Reader {
	if !f.hasRuns() {
		f.SumName = ""
	}
	return &Reader{File: f, next: first, logEnd: f.Super.Length()}
}

// Next reads the next Row. It returns false at the end, and after an error.
func (r *Reader) Next() bool {
	if len(r.entries) == 0 && !r.fill() {
		return false
	}
	if r.SumName != "" && r.next%RunRecords == 0 {
		r.mendRun()
	}
	entry, stored := r.entries[:EntrySize], binary.BigEndian.Uint64(r.seals)
	sum, state := record.Sum(stored), Sealed
	if r.seal(entry, sum) != stored {
		sum, state = r.mend(entry, stored)
	}
	if r.mended>>(r.next%RunRecords)&1 != 0 {
		state = Mended
	}
	if r.isInBadPage() {
		if state != Mended {
			r.Err = fmt.Errorf("read entry %d of %s: %w", r.next, r.Idx.Name(), syscall.EIO)
			return false
		}
		state = Unreadable
	}
	r.Row = Row{Entry: Parse(entry), Number: r.next, State: state}
	r.Row.Sum = sum
	r.entries, r.seals = r.entries[EntrySize:], r.seals[sealedSize:]
	r.next, r.logEnd = r.next+1, r.Row.End(r.Super.Version)
	return true
}

func (r *Reader) fill() bool {
	n := int(min(r.Length/EntrySize-r.next, chunkBytes/EntrySize))
	if n <= 0 || r.Err != nil {
		return false
	}
	r.buf = append(r.buf[:0], make([]byte, n*(EntrySize+sealedSize))...)
	if r.bad, r.Err = nil, record.ReadFull(r.Idx, r.buf[:n*EntrySize], r.next*EntrySize); vfs.IsUnreadable(r.Err) {
		_, r.bad, r.Err = vfs.ReadAround(r.Idx, r.buf[:n*EntrySize], r.next*EntrySize)
	}
	if r.Err != nil {
		return false
	}
	r.entries, r.seals = r.buf[:n*EntrySize], r.buf[n*EntrySize:]
	r.readChecksums(r.CRCName, r.seals, r.next*sealedSize)
	return true
}

// mend decides about an entry that does not fit its seal. If the log's header fits, it is the entry that has changed.
func (r *Reader) mend(entry []byte, stored uint64) (record.Sum, State) {
	if stored != 0 && r.stale <= maxStale {
		if right := r.fromLog(r.logEnd).AppendTo(nil); r.seal(right, record.Sum(stored)) == stored {
			copy(entry, right)
			return record.Sum(stored), Mended
		}
		r.stale++
	}
	return 0, Unsealed
}

// PageRows is the length of a page: a multiple of RunRecords.
const PageRows = 1024

// Page reads the next PageRows rows, or those that are left. Sums that are not known are computed from the log, as far as
// its headers are those of the entries.
func (r *Reader) Page() (page []Row) {
	for len(page) < PageRows && r.Next() {
		page = append(page, r.Row)
	}
	for i := range page {
		row := &page[i]
		if row.Sum == 0 && row.Number%RunRecords == 0 {
			r.splitRun(page[i:min(i+RunRecords, len(page))])
		}
		if row.Sum != 0 {
			continue
		}
		if sum := r.sumFromLog(row.Entry); sum != 0 {
			row.SetSum(sum | record.Secondhand)
		}
	}
	return page
}

func (f *File) sumFromLog(e Entry) record.Sum {
	if h, sum := record.ReadSum(f.Dat, f.Super.Version, e.At()); e.Matches(h) {
		return sum
	}
	return 0
}

// SetSum gives the row a sum, and notes if the file has another one.
func (r *Row) SetSum(sum record.Sum) {
	if sum != r.Sum {
		r.Sum, r.State = sum, max(r.State, Unsealed)
	}
}
