package upkeep

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage"
	"weed/storage/idxfile"
)

// CompactOptions say how a volume is compacted. The zero value keeps what has expired, and hurries.
type CompactOptions struct {
	// Pace holds the copying back, nil for not at all. Its error ends the compaction.
	Pace storage.Pace
	// Turn is called before the disk reads or writes so many bytes below the floor, also concurrently. It may be nil. Its error ends the
	// compaction.
	Turn storage.Pace
	// Runs takes the place of Turn. It may be nil.
	Runs vfs.Runs
	// AsOf leaves out what has expired by then, by its append time; zero keeps it. What an earlier compaction has left
	// out stays out.
	AsOf time.Time
	// Follow does the compaction that another copy has done, whose result is of this Origin; AsOf is ignored then. nil
	// does a new one, of all that is committed.
	Follow *storage.Origin
	// InPlace lets a new compaction keep a log that has no garbage. The log is still checked, and gets a new Origin of the same revision.
	InPlace bool
	// KeepBytes is how much garbage such a log may have. Releases up to 0.5.0 can't follow a compaction that keeps any.
	KeepBytes int64
	// Records is Keeper.SurveyedRecords of the copy to Follow. A copy whose index files list the same records does not read its log.
	Records uint64
}

// Compacted tells what a compaction has done. Lengths are in bytes, of the log's file.
type Compacted struct {
	Before, After int64
	Live          int // blobs that are left
	Revision      uint16
	Origin        storage.Origin // of the log
}

// Compact writes the log anew without what was deleted or replaced, in the order of the log and byte for byte, and
// lets the copy take its place. What comes out depends on the committed log at the begin alone, so that other copies
// can Follow: see Origin. Reads go on, those that have begun in the old log; writes wait for the cut-over
// alone. A crash leaves the old log or the new one. After an error the volume is what it was, unless the disk
// failed in the cut-over: then it is read-only until it is opened again. The copy may take the room that is kept free on
// the disk, but not the last of it: it gives way when that is needed. If the copy fits only in the space of deleted blobs, their data
// is freed first: see storage.Volume.HollowBelow.
//
// Errors, of package storage: ErrCompacting, ErrReadOnly (damaged, or the files can't be written), ErrNoSpace,
// *CorruptError for damage that is met, ErrClosed, that of Pace or of mayCompact, or the disk's; with
// Follow also ErrNotThere, ErrCompactedFurther, ErrCopiesDiffer. To follow the Origin that the log has is no error.
func (k *Keeper) Compact(o CompactOptions) (Compacted, error) {
	x := compaction{Keeper: k, options: o}
	err := x.run(x.compact)
	if err == nil && x.trail != nil {
		k.surveyed.Store(&survey{planned: x.origin, from: x.from.Origin, trail: x.trail})
	}
	x.done.Origin, x.done.Revision = x.origin, x.origin.Revision
	return x.done, k.failed("compact", err)
}

// Survey reads what a new compaction would copy now, and returns the Origin that its result would have: other copies
// may Follow that before this one does. So each has those to be mended from that are of its generation still. Nothing is
// written. Errors are those of Compact.
func (k *Keeper) Survey(o CompactOptions) (storage.Origin, error) {
	x := compaction{Keeper: k, options: o}
	err := x.run(func() error {
		k.surveyed.Store(nil)
		inPlace, err := x.chooseWay()
		if !inPlace && err == nil {
			return x.copyLive()
		}
		if err == nil {
			k.surveyed.Store(&survey{x.from.Origin, x.origin, x.records, x.trail})
		}
		return err
	})
	return x.origin, k.failed("survey", err)
}

const (
	// cutOverBytes is how much of the log is left for the cut-over, for which writes wait.
	cutOverBytes = 1 << 20
	// pacedRounds is how often the copying catches up with the log at its pace, maxRounds how often in all.
	pacedRounds, maxRounds = 4, 32
)

// compaction is one call of Compact or Survey.
type compaction struct {
	*Keeper
	options CompactOptions
	from    *storage.Snapshot    // of the log that is copied
	rows    *idxfile.Reader      // of from, at the record that was copied last
	to      *storage.Successor   // nil in a survey
	origin  storage.Origin       // of to
	read    int64                // file offset in from: the floor, and later where the copying has come to
	trail   *erasure.Trail       // of to, below the floor; nil if the log was not read
	records uint64               // see sumRecords
	noRoom  *storage.NoRoomError // nil if the copy fits without holes
	// present is set if a new compaction inherits an AsOf in the future. The compaction fails rather than drop what is alive at present.
	// A compaction that follows another one never judges, because all copies must get the same bytes.
	present time.Time
	done    Compacted

	// What the holes must leave alone; set by checkHoles.
	beingRead map[int64]bool
	pinned    vfs.Pinned
}

func (x *compaction) run(work func() error) error {
	if !x.compacting.TryLock() {
		return storage.ErrCompacting
	}
	defer x.compacting.Unlock()
	if x.options.Runs == nil {
		x.options.Runs = vfs.InTurns(x.options.Turn)
	}
	if err := x.v.Compactable(); err != nil && !errors.As(err, &x.noRoom) {
		return err
	}
	if err := x.exclusive(x.begin); err != nil || x.origin == x.from.Origin {
		return err
	}
	// Whatever has failed in a log that was cut meanwhile says nothing about damage.
	if err := work(); err == nil || x.from.Stale() == nil || errors.Is(err, storage.ErrHalfSwapped) {
		return err
	}
	return fmt.Errorf("%w: the log was truncated meanwhile", storage.ErrCompacting)
}

// begin decides what is compacted.
func (x *compaction) begin(l *storage.Log) (err error) {
	x.from = l.Snapshot()
	old := x.from.Origin
	x.done = Compacted{Before: x.from.End, After: x.from.End, Live: x.from.Index.Len()}
	if x.origin, err = x.target(x.from.End + old.Skipped); err != nil || x.origin == old {
		return err
	}
	// An Origin without a floor is that of a copy whose revision has flipped. To follow it changes the revision and nothing else.
	if x.origin.Floor == 0 && !x.from.Chained {
		return storage.ErrCompactedFurther
	}
	x.read, x.rows = max(x.origin.Floor-old.Skipped, x.from.Super.Length()), x.from.Read(0)
	return cmp.Or(x.mayCompact(x.origin.Floor), x.from.Behind)
}

// target returns the Origin that the copy is to have, of a log that is committed up to a log offset. Of a new one Sum
// and Skipped are not known yet.
func (x *compaction) target(committed int64) (storage.Origin, error) {
	old, f := x.from.Origin, x.options.Follow
	switch {
	case f != nil && *f == old:
		return old, nil
	case old.Floor > committed: // after Log.Reset
		return old, storage.ErrNotThere
	case f == nil:
		o := storage.Origin{Revision: old.Revision + 1, Floor: committed, AsOf: old.AsOf}
		if asOf := x.options.AsOf; !asOf.IsZero() {
			o.AsOf = max(old.AsOf, asOf.UnixNano())
		}
		if now := x.v.Config().Cutoff(); old.AsOf > now.UnixNano() && o.AsOf == old.AsOf {
			x.present = now
		}
		return o, nil
	case f.Floor < old.Floor || f.Floor == old.Floor && f.Revision == old.Revision:
		return old, storage.ErrCompactedFurther
	case f.Floor > committed:
		return old, storage.ErrNotThere
	}
	return *f, f.Check(x.from.Super.Length())
}

// chooseWay is checkInPlace that also fails if a copy is needed, and can't fit. A compaction in place needs no space.
func (x *compaction) chooseWay() (inPlace bool, err error) {
	if inPlace, err = x.checkInPlace(); !inPlace && err == nil && x.noRoom != nil {
		err = x.checkHoles()
	}
	return inPlace, err
}

func (x *compaction) compact() (err error) {
	if inPlace, err := x.chooseWay(); err != nil {
		return err
	} else if inPlace {
		return x.exclusive(x.raiseFloor)
	}
	if x.noRoom != nil {
		if err := x.punchHoles(); err != nil {
			return err
		}
	}
	err = x.exclusive(func(l *storage.Log) (err error) {
		x.to, err = l.NewSuccessor(x.origin.Revision)
		return err
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, x.to.Close()) }()
	x.to.WriteInRuns(x.options.Runs)
	if err := cmp.Or(x.copyLive(), x.compare()); err != nil {
		return err
	}
	if err := x.finish(); err != nil {
		return err
	}
	x.done.After, x.done.Live = x.v.SizeBytes(), x.v.Status().Live
	x.v.Config().Logger.Info("volume compacted", "volume", x.v.ID(), "bytesBefore", x.done.Before, "bytesAfter", x.done.After,
		"revision", x.origin.Revision)
	return nil
}

// finish copies the log from the floor on, and lets the copy take its place.
func (x *compaction) finish() error {
	x.to.Floor(x.origin)
	if err := x.catchUp(); err != nil {
		return err
	}
	return x.exclusive(x.cutOver)
}

// compare returns an error if the part of the copy that is compacted is not that of the one to be followed.
func (x *compaction) compare() error {
	o, f := x.origin, x.options.Follow
	switch {
	case f == nil || o == *f:
		return nil
	case f.AsOf < x.from.Origin.AsOf: // so more may be missing here already than is left out there
		return storage.ErrCompactedFurther
	}
	return fmt.Errorf("%w: %d bytes with the sum %08x, not %d with %08x", storage.ErrCopiesDiffer, o.Floor-o.Skipped, o.Sum,
		f.Floor-f.Skipped, f.Sum)
}

// catchUp copies what was written meanwhile, until little is left.
func (x *compaction) catchUp() error {
	for round := range maxRounds {
		if err := x.to.Sync(); err != nil || x.v.SizeBytes()-x.read <= cutOverBytes {
			return err
		}
		if round == pacedRounds {
			x.options.Pace = nil
		}
		now, err := x.Snapshot()
		if err == nil {
			err = x.copyUpTo(now)
		}
		if err != nil {
			return err
		}
	}
	return errors.New("writes arrive faster than they can be copied: trying again when the load is lower")
}

// cutOver lets the copy take the place of the log. Writes wait meanwhile.
func (x *compaction) cutOver(l *storage.Log) error {
	if err := cmp.Or(x.from.Stale(), x.mayCompact(x.origin.Floor)); err != nil {
		return err
	}
	x.options.Pace = nil
	if err := x.copyUpTo(l.Snapshot()); err != nil {
		return err
	}
	return l.Swap(x.to)
}
