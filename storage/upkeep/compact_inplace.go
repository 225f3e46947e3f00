package upkeep

import (
	"cmp"

	"weed/storage"
	"weed/storage/idxfile"
)

// A compaction in place checks a log that has no garbage, and raises its floor. The revision stays, because every offset does. A copy that
// can't do that, or whose program does not know how, writes the same bytes again under the same Origin.

// survey is what Survey has found last: a log of the first Origin gives the second.
type survey struct{ from, planned storage.Origin }

// staysInPlace reports whether the log has to be tried in place. It is called after begin.
func (x *compaction) staysInPlace() bool {
	old, f := x.from.Origin, x.options.Follow
	wanted := f == nil && x.options.InPlace || f != nil && f.Revision == old.Revision && f.Skipped == old.Skipped
	_, coded := x.v.Coding()
	return wanted && x.origin.Floor > old.Floor && !coded && x.from.Chained && x.v.HollowBelow() == 0 && x.allRecordsAreLive()
}

// allRecordsAreLive also requires a sum for each record, which only a copy would add.
func (x *compaction) allRecordsAreLive() bool {
	rows, records := x.from.Read(0), 0
	for ; rows.Next() && rows.Row.At() < x.read; records++ {
		if rows.Row.State != idxfile.Sealed || rows.Row.Sum == 0 {
			return false
		}
	}
	live, err := x.liveAtFloor()
	return cmp.Or(rows.Err, err) == nil && live.Len() == records
}

// checkInPlace reads the log, and completes x.origin. It returns false if the log has to be copied after all.
func (x *compaction) checkInPlace() (bool, error) {
	if !x.staysInPlace() {
		return false, nil
	}
	if x.options.Follow != nil && x.surveyed == (survey{x.from.Origin, x.origin}) {
		return true, nil // this copy has planned the compaction, and has read the log for that
	}
	if err := x.copyLive(); err != nil || x.origin.Skipped != x.from.Origin.Skipped { // some blobs have expired
		return false, err
	}
	x.origin.Revision = x.from.Origin.Revision
	return true, x.compare()
}

// raiseFloor ends a compaction in place.
func (x *compaction) raiseFloor(l *storage.Log) error {
	if err := x.mayCompact(x.origin.Floor); err != nil {
		return err
	}
	if err := l.RaiseFloor(x.from, x.origin); err != nil {
		return err
	}
	x.v.Config().Logger.Info("volume checked, and has no garbage to compact", "volume", x.v.ID(), "bytes", x.done.Before)
	return nil
}
