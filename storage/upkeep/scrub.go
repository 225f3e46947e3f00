package upkeep

import (
	"cmp"
	"errors"
	"io"
	"iter"
	"syscall"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/index"
	"weed/storage/record"
)

// ScrubOptions say how a volume is scrubbed.
type ScrubOptions struct {
	End  int64        // the log is read below this offset, which is committed
	Pace storage.Pace // may be nil
	// Found is called for each damage in order. It returns true if it has mended the record that begins there (see
	// Mend), which is looked at again.
	Found func(storage.Damage) (mended bool)
	// Others returns the sums that Keeper.Rows gives on each other copy that answers. It may be nil.
	Others func(first int64) []Sums
	// Check returns why a live needle with so many bytes of data is damaged, although it matches its checksums. It may be nil.
	Check func(n *storage.Needle, dataBytes int64) error
	// Reached is told how far the scrub has come.
	Reached func(offset int64)
}

// Scrub re-reads a log, and checks that each record in it is what was written: by its checksum, by its record.Sum, and by the
// index. It reads the disk rather than the page cache, and leaves nothing in that. Appends and reads go on meanwhile.
//
// It mends the index and its file by itself, and returns how many entries that were. What has expired counts as deleted in
// Volume.Status from then on. Errors are those of Pace, ErrCompacted when the log is replaced meanwhile, or ErrClosed. A read of
// the log that fails is damage.
func (k *Keeper) Scrub(o ScrubOptions) (entries int, err error) {
	s := &scrub{Keeper: k, ScrubOptions: o, now: k.v.Config().Cutoff(), stop: func() {}}
	defer func() { s.stop() }()
	if s.from, err = k.Snapshot(); err == nil {
		err = s.run()
		err = cmp.Or(s.from.Stale(), err)
	}
	return s.entries, k.failed("scrub", err)
}

// scrub is one pass over a log.
type scrub struct {
	*Keeper
	ScrubOptions
	from    *storage.Snapshot
	file    *forwardFile
	scanner *record.Scanner
	now     time.Time
	expired uint64 // bytes of live needles whose time is over
	sums

	// The live needles in the order of the log, and the first one that was not passed yet.
	next func() (blob.Key, index.Location, bool)
	stop func()
	key  blob.Key
	live index.Location
	more bool
}

func (s *scrub) run() error {
	if s.End > s.from.End { // since the caller has looked
		return storage.ErrCompacted
	}
	s.file = &forwardFile{ColdFile: &record.ColdFile{File: s.from.Dat, Pace: s.Pace}}
	at, first := s.from.Super.Length(), int64(0)
	if coding, ok := s.v.Coding(); ok { // shards have their own check: see erasure.Reader.Prove
		at, first = coding.Code().End(), coding.Code().Records
	}
	s.scanner, s.rows = record.NewScanner(s.file, s.from.Super.Version, s.End), s.from.Read(first)
	vfs.Uncache(s.from.Idx, 0, 0)
	s.pull(at)
	whole := true
	for ; at < s.End; s.Reached(at) {
		next, damage, err := s.look(at)
		if err == nil && damage != nil && s.Found(*damage) {
			s.scanner.Valid = 0 // the window is from before
			s.file.forget()
			s.mended(damage)
			if next, damage, err = s.look(at); err == nil && damage != nil {
				damage.InVain = true
				s.Found(*damage)
			}
		}
		if err != nil {
			return err
		}
		at, whole = next, whole && damage == nil
	}
	s.from.CountExpired(s.expired)
	err := cmp.Or(s.exclusive(s.rewrite), s.checkFrame())
	if err == nil && whole && s.v.HasMarks() {
		err = s.exclusive(func(l *storage.Log) error { return l.ForgetMarks(s.from, s.End) })
	}
	if err == nil && whole && s.rows.SumName != "" {
		_ = s.from.FS.Remove(s.rows.SumName) // each record has a sum of its own now
	}
	return err
}

// checkFrame reports damage outside of the records. It comes last, because the pass has repaired most of it.
func (s *scrub) checkFrame() error {
	err := s.from.CheckFrame(s.Pace)
	if !errors.Is(err, storage.ErrCorrupt) {
		return cmp.Or(err, s.rows.Err)
	}
	if s.from.Stale() == nil {
		s.Found(storage.Damage{Offset: storage.WholeCopy, Reason: err.Error()})
	}
	return s.rows.Err
}

// pull begins to pass over the needles that are live from an offset on.
func (s *scrub) pull(from int64) {
	s.stop()
	s.next, s.stop = iter.Pull2(s.from.Index.ByOffset(uint64(from/record.Alignment), uint64(s.End/record.Alignment)))
	s.key, s.live, s.more = s.next()
}

// liveAt passes over the needles that are live below an offset, and returns where the next one begins, or the end.
func (s *scrub) liveAt(offset int64) int64 {
	for s.more {
		if at := int64(s.live.Offset) * record.Alignment; at >= offset {
			return at
		}
		s.key, s.live, s.more = s.next()
	}
	return s.End
}

// look judges the record at an offset, and returns where to go on.
func (s *scrub) look(at int64) (next int64, damage *storage.Damage, err error) {
	r, verdict, err := s.scanner.Check(at)
	r.Offset = at
	switch {
	case err != nil && !isDamage(err) && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.As(err, new(syscall.Errno)):
		return at, nil, cmp.Or(s.file.Stopped, err) // the read was not tried, as on a disk that hangs
	case err != nil:
		damage, err = s.untilLive(at, err.Error()), nil
	case verdict == record.Marked:
		damage = &storage.Damage{Offset: at, Length: r.Length, Reason: record.ErrMarked.Error()}
	case verdict == record.Incomplete:
		damage = s.untilLive(at, record.ErrShortRecord.Error())
	case verdict == record.Bad:
		damage = &storage.Damage{Offset: at, Length: r.Length, Reason: "no valid needle here"}
		if known, _ := s.scanner.LengthKnown(r); !known || r.Length > s.End-at {
			damage = s.untilLive(at, damage.Reason)
		} else if live, _ := s.from.Index.Get(r.Key); at < s.v.HollowBelow() && int64(live.Offset)*record.Alignment != at {
			damage = nil // a compaction has freed the data of this deleted blob
		}
	default:
		if damage, err = s.checkSum(r); damage == nil {
			damage = s.checkIndex(r)
		}
	}
	if damage != nil {
		r.Length = damage.Length
	}
	return at + r.Length, damage, cmp.Or(s.file.Stopped, s.from.Stale(), err)
}

// checkIndex compares a good record with what readers are told of it.
func (s *scrub) checkIndex(r record.Record) *storage.Damage {
	live := s.liveAt(r.Offset) == r.Offset
	switch {
	case live && (r.Key != s.key || r.Size != record.Size(s.live.Size)):
		return s.untilLive(r.Offset, record.ErrOther.Error())
	case s.liveAt(r.Offset+record.Alignment) < r.Offset+r.Length:
		return s.untilLive(r.Offset, "the needle would reach into the next one")
	case live && s.Check != nil:
		if err := s.Check(&s.scanner.Needle, s.scanner.DataSize); err != nil {
			return &storage.Damage{Offset: r.Offset, Length: r.Length, Reason: err.Error()}
		}
	case live && s.v.ExpiredAt(&s.scanner.Needle, s.now):
		s.expired += uint64(r.Size)
	case live:
		s.v.NoteExpiry(&s.scanner.Needle)
	}
	return nil
}

// untilLive is the verdict on a record of which not even the length can be believed.
func (s *scrub) untilLive(at int64, reason string) *storage.Damage {
	return &storage.Damage{Offset: at, Length: s.liveAt(at+record.Alignment) - at, Reason: reason}
}
