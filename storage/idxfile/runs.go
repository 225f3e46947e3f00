package idxfile

import (
	"encoding/binary"
	"slices"

	"weed/storage/record"
)

// The first release kept two checksums for each run of 64 records, in `.sum`. That file is only read. Every Reader checks
// entries against it, and Page checks records. The first scrub that leaves no damage removes it.

// RunRecords is the length of a run.
const RunRecords = 64

// Suspect is the Sum of each record of a run that has changed. `.sum` does not tell which record it was.
const Suspect = record.Secondhand

const sumHead = "weedsum\x01"

// run is a row of `.sum`. The last one may be of fewer than RunRecords records.
type run struct{ entries, records record.Sum }

// hasRuns reports whether there is such a file.
func (f *File) hasRuns() bool {
	var b [len(sumHead)]byte
	f.readChecksums(f.SumName, b[:], 0)
	return string(b[:]) == sumHead
}

func (f *File) readRun(firstRow int64) run {
	var b [8]byte
	f.readChecksums(f.SumName, b[:], (1+firstRow/RunRecords)*int64(len(b)))
	return run{record.Sum(binary.BigEndian.Uint32(b[:])), record.Sum(binary.BigEndian.Uint32(b[4:]))}
}

// covers returns how many of these entries the run was made of, 0 if it is of others.
func (r run) covers(entries []byte) int {
	n := len(entries) / EntrySize
	for n > 0 && record.SumFrom(record.Checksum(entries[:n*EntrySize])) != r.entries {
		n--
	}
	return n
}

// mendRun is Reader.mend for the run that begins with the next row. It does not go by `.crc`, which is stale if the first release
// has had the volume since.
func (r *Reader) mendRun() {
	entries := r.entries[:min(len(r.entries), RunRecords*EntrySize)]
	old := r.readRun(r.next)
	if r.mended = 0; old.entries == 0 || r.staleRuns > maxStale || old.covers(entries) > 0 {
		return
	}
	var right []byte
	for at := r.logEnd; len(right) < len(entries); {
		e := r.fromLog(at)
		right, at = e.AppendTo(right), e.End(r.Super.Version)
	}
	n := old.covers(right)
	for i := range n {
		if Parse(entries[i*EntrySize:]) != Parse(right[i*EntrySize:]) {
			r.mended |= 1 << i
		}
	}
	if copy(entries, right[:n*EntrySize]); n == 0 {
		r.staleRuns++
	}
}

// splitRun gives the rows of a run sums of their own, which are as good as that of the run.
func (f *File) splitRun(rows []Row) {
	old := f.readRun(rows[0].Number)
	var entries []byte
	for i := 0; old.records != 0 && i < len(rows) && rows[i].Sum == 0; i++ {
		entries = rows[i].AppendTo(entries)
	}
	here := slices.Clone(rows[:old.covers(entries)])
	for i, row := range here {
		here[i].Sum = f.sumFromLog(row.Entry)
	}
	found := Fold(here)
	for i, row := range here {
		if found != 0 && found == old.records.CRC() {
			rows[i].SetSum(row.Sum | old.records&record.Secondhand)
		} else {
			rows[i].SetSum(Suspect)
		}
	}
}

// Fold returns the sum of a run. It is not known if that of a record is not, and secondhand if one of them is.
func Fold(rows []Row) record.Sum {
	all := record.Sum(1)
	for _, row := range rows {
		if row.Sum.CRC() == 0 {
			return 0
		}
		crc := record.UpdateChecksum(uint32(all.CRC()), binary.BigEndian.AppendUint32(nil, uint32(row.Sum.CRC())))
		all = record.SumFrom(crc) | (all|row.Sum)&record.Secondhand
	}
	return all
}
