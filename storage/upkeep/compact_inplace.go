package upkeep

import (
	"encoding/binary"
	"hash/fnv"

	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage"
	"weed/storage/idxfile"
	"weed/storage/index"
	"weed/storage/record"
)

// A compaction in place checks a log that has little garbage, keeps all its records, and raises its floor. The revision stays, because
// every offset does. A copy that can't do that writes its log again, which gives the same Origin only if there is no garbage.

// survey is what the last reading of the log has found: a log of the first Origin gives the second.
type survey struct {
	from, planned storage.Origin
	records       uint64
	trail         *erasure.Trail
}

// SurveyedRecords returns a checksum of the index entries that Survey has compared with the log, if it has planned a compaction in
// place. Otherwise it returns 0.
func (k *Keeper) SurveyedRecords(planned storage.Origin) uint64 {
	if s := k.surveyed.Load(); s != nil && s.planned == planned {
		return s.records
	}
	return 0
}

// checkInPlace completes x.origin. It returns false if the log has to be copied. It is called after begin.
func (x *compaction) checkInPlace() (bool, error) {
	old, f := x.from.Origin, x.options.Follow
	wanted := f == nil && x.options.InPlace || f != nil && f.Revision == old.Revision && f.Skipped == old.Skipped
	if _, coded := x.v.Coding(); !wanted || x.origin.Floor <= old.Floor || coded || !x.from.Chained || x.v.HollowBelow() != 0 {
		return false, nil
	}
	if s := x.surveyed.Load(); f != nil && s != nil && s.from == old && s.planned == *f {
		return true, nil // this copy has planned the compaction, and has read the log for that
	}
	x.records = x.sumRecords()
	if f != nil && x.records != 0 && x.records == x.options.Records && !x.v.HasMarks() {
		return true, nil
	}
	live, err := x.liveAtFloor()
	if err != nil {
		return false, err
	}
	garbage := x.read - x.from.Super.Length()
	for _, at := range live.ByOffset(0, uint64(x.read/record.Alignment)) {
		garbage -= record.LengthOf(x.from.Super.Version, record.Size(at.Size))
	}
	// Only a copy adds the sums that are missing. But a copy would drop the garbage that the followed log has kept.
	if x.records == 0 && (f == nil || garbage == 0) {
		return false, nil
	}
	if keeps, err := x.readInPlace(live, garbage); !keeps {
		return false, err
	}
	x.origin.Revision, x.origin.Skipped = old.Revision, old.Skipped
	return true, x.compare()
}

// sumRecords returns a checksum of the index entries below the floor, or 0 unless each has its sum. A record's sum covers the checksum
// of its data, so logs with the same result were written with the same bytes.
func (x *compaction) sumRecords() uint64 {
	rows, end, sum, b := x.from.Read(0), x.from.Super.Length(), fnv.New64a(), make([]byte, 0, 16)
	for end < x.read && rows.Next() {
		row := &rows.Row
		if row.State != idxfile.Sealed || row.Sum == 0 || row.At() != end {
			return 0
		}
		b = binary.BigEndian.AppendUint64(b[:0], uint64(row.Key))
		b = binary.BigEndian.AppendUint32(b, uint32(row.Size))
		_, _ = sum.Write(binary.BigEndian.AppendUint32(b, uint32(row.Sum.CRC()))) // it never fails
		end = row.End(x.from.Super.Version)
	}
	if end != x.read {
		return 0
	}
	return sum.Sum64()
}

// readInPlace checks every record below the floor. It returns false without an error if a new compaction should drop the garbage after
// all: too much has expired, or some garbage is damaged.
func (x *compaction) readInPlace(live *index.Map, garbage int64) (bool, error) {
	at, follows := x.from.Super.Length(), x.options.Follow != nil
	log := &inPass{x.from.Dat, vfs.Pass{Begin: at, End: x.read, Runs: x.options.Runs}}
	scanner := &record.Scanner{File: log, Version: x.from.Super.Version, End: x.read, Window: make([]byte, min(wideWindowBytes, x.read))}
	keeps := func() bool { return follows || garbage <= x.options.KeepBytes }
	x.trail, x.origin.Sum = erasure.NewTrail(x.read), 0
	for rows := x.from.Read(0); at < x.read && keeps(); {
		if !rows.Next() || rows.Row.At() != at {
			return false, x.damaged(at, rows.Err)
		}
		e := rows.Row.Entry
		latest, _ := live.Get(e.Key)
		isLive := latest.Offset == e.Offset
		r, verdict, err := scanner.Check(at)
		if err != nil || verdict != record.Good || !e.Matches(r.Header) || e.Sum != 0 && scanner.Sum(r) != e.Sum.CRC() {
			if isLive || follows {
				return false, x.damaged(at, err)
			}
			return false, nil
		}
		if isLive && x.hasExpired(scanner, r) {
			garbage += r.Length
		}
		if err := x.copyRecord(scanner, r, e); err != nil {
			return false, err
		}
		at += r.Length
		log.pass.Done = at
	}
	return keeps(), nil
}

// inPass is a file that is read without gaps.
type inPass struct {
	vfs.File
	pass vfs.Pass
}

func (f *inPass) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.pass.Preload(f.File, offset, int64(len(p))); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, offset)
}

// raiseFloor ends a compaction in place.
func (x *compaction) raiseFloor(l *storage.Log) error {
	if err := x.mayCompact(x.origin.Floor); err != nil {
		return err
	}
	if err := l.RaiseFloor(x.from, x.origin); err != nil {
		return err
	}
	x.v.Config().Logger.Info("volume checked, and has too little garbage to compact", "volume", x.v.ID(), "bytes", x.done.Before)
	return nil
}
