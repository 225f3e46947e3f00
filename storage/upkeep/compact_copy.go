package upkeep

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage"
	"weed/storage/idxfile"
	"weed/storage/index"
	"weed/storage/record"
)

// liveAtFloor returns the index as it was when the log ended at the floor, so that what is copied depends on nothing
// that came later.
func (x *compaction) liveAtFloor() (*index.Map, error) {
	loader, rows := index.NewLoader(), x.from.Read(0)
	for rows.Next() {
		switch e := rows.Row; {
		case e.At() >= x.read:
		case e.End(x.from.Super.Version) > x.read && x.options.Follow != nil:
			return nil, fmt.Errorf("%w: no record ends at byte %d of the log here", storage.ErrCopiesDiffer, x.origin.Floor)
		case e.Sum == 0 && x.from.Chained:
			// No checksum may have covered this entry. With a wrong key it would drop a live blob for good.
			if h, err := record.ReadHeader(x.from.Dat, e.At()); err != nil || !e.Matches(h) {
				return nil, x.damaged(e.At(), err)
			}
			fallthrough
		default:
			loader.Put(e.Key, e.Location())
		}
	}
	m, _ := loader.Map()
	return m, rows.Err
}

// wideWindowBytes holds the record of a chunk of the default size. A record that is longer than the window is read twice.
const wideWindowBytes = 4<<20 + 64<<10

// hasExpired judges the record that was just checked.
func (x *compaction) hasExpired(scanner *record.Scanner, r record.Record) bool {
	return x.origin.AsOf != 0 && r.Size > 0 && x.v.ExpiredAt(&scanner.Needle, time.Unix(0, x.origin.AsOf))
}

// copyLive copies the needles that are live at the floor and have not expired, in order. That completes x.origin.
func (x *compaction) copyLive() error {
	live, err := x.liveAtFloor()
	if err != nil {
		return err
	}
	log := &inPass{File: x.from.Dat}
	scanner := &record.Scanner{File: log, Version: x.from.Super.Version, Window: make([]byte, min(wideWindowBytes, x.read))}
	x.trail = erasure.NewTrail(x.read)
	x.origin.Sum, x.origin.Skipped = 0, max(x.origin.Floor-x.from.Super.Length(), 0)
	for run := range x.inRuns(live) {
		scanner.End = min(run[len(run)-1].End(scanner.Version), x.read) // so the window takes in no garbage after the run
		log.pass = vfs.Pass{Begin: run[0].At(), End: scanner.End, Runs: x.options.Runs}
		if err := x.copyRun(scanner, run); err != nil {
			return err
		}
	}
	return nil
}

// seekBytes is about what a spinning disk reads in the time of a short seek.
const seekBytes = 512 << 10

// inRuns yields the live records in groups that are worth one read of the disk. A group is valid until the next group.
func (x *compaction) inRuns(live *index.Map) iter.Seq[[]idxfile.Entry] {
	return func(yield func([]idxfile.Entry) bool) {
		var run []idxfile.Entry
		version := x.from.Super.Version
		for key, loc := range live.ByOffset(0, uint64(x.read/record.Alignment)) {
			e := idxfile.Entry{Key: key, Offset: loc.Offset, Size: int32(loc.Size)}
			if len(run) > 0 && (e.At()-run[len(run)-1].End(version) > seekBytes || e.End(version)-run[0].At() > vfs.RunBytes) {
				if !yield(run) {
					return
				}
				run = run[:0]
			}
			run = append(run, e)
		}
		if len(run) > 0 {
			yield(run)
		}
	}
}

func (x *compaction) copyRun(scanner *record.Scanner, run []idxfile.Entry) error {
	for _, e := range run {
		r, verdict, err := scanner.Check(e.At())
		if err != nil || verdict != record.Good || !e.Matches(r.Header) {
			return x.damaged(e.At(), err)
		}
		if x.hasExpired(scanner, r) {
			if !x.present.IsZero() && !x.v.ExpiredAt(&scanner.Needle, x.present) {
				return fmt.Errorf("an earlier vacuum ran while the clock showed %s, so this vacuum would drop blobs that are still alive: "+
					"it works again when these have expired or are deleted", time.Unix(0, x.origin.AsOf).UTC().Format(time.DateTime))
			}
			continue
		}
		x.origin.Skipped -= r.Length
		if err := x.copyRecord(scanner, r, e); err != nil {
			return err
		}
	}
	return nil
}

// copyUpTo copies all records, tombstones too, from where the copying has come to up to the end of a later snapshot.
func (x *compaction) copyUpTo(now *storage.Snapshot) error {
	x.rows.Length = now.Length
	scanner := record.NewScanner(x.from.Dat, x.from.Super.Version, now.End)
	for x.read < now.End {
		r, verdict, err := scanner.Check(x.read)
		if err != nil || verdict != record.Good && verdict != record.Marked {
			return x.damaged(x.read, err)
		}
		if r.Marked { // no checksum of the compaction covers this part, so a later repair may still change it
			x.to.NoteMark(r.Length)
		}
		if err := x.copyRecord(scanner, r, idxfile.EntryOf(r.Header, r.Offset, 0)); err != nil {
			return err
		}
		x.read += r.Length
	}
	return nil
}

// damaged returns the error for a record that can't be copied: the disk's, if there is one.
func (x *compaction) damaged(at int64, err error) error {
	if vfs.IsUnreadable(err) {
		return errors.Join(&storage.CorruptError{Path: x.from.Dat.Name(), Offset: at, Reason: "a sector can't be read"}, err)
	}
	return cmp.Or[error](err, &storage.CorruptError{Path: x.from.Dat.Name(), Offset: at, Reason: "the needle is not what the index says"})
}

// copyRecord appends the record that was just checked to the copy, at the pace that is asked for.
func (x *compaction) copyRecord(scanner *record.Scanner, r record.Record, e idxfile.Entry) error {
	if x.to != nil {
		x.to.Add(x.moved(scanner, r, e))
	}
	for offset, end := r.Offset, r.Offset+r.Length; offset < end; {
		b, err := scanner.Bytes(offset, int(min(end-offset, int64(len(scanner.Window)))))
		if err == nil && x.options.Pace != nil {
			err = x.options.Pace(len(b))
		}
		if err == nil && x.to != nil {
			_, err = x.to.Write(b)
		}
		if err != nil {
			return err
		}
		if r.Offset < x.read { // below the floor
			x.trail.Add(b)
			x.origin.Sum = x.trail.Sum()
		}
		offset += int64(len(b))
	}
	return nil
}

// moved returns the entry that a record gets in the copy. Its sum comes along: computed anew, it would make a bit that has
// flipped count as written.
func (x *compaction) moved(scanner *record.Scanner, r record.Record, e idxfile.Entry) idxfile.Entry {
	for x.from.Chained && x.rows.Row.Offset < e.Offset && x.rows.Next() {
	}
	if row := x.rows.Row; row.Offset == e.Offset && row.Sum != 0 {
		e = row.Entry
	} else {
		e.Sum = scanner.Sum(r) | record.Secondhand
	}
	e.Offset = uint32(x.to.End() / record.Alignment)
	return e
}
