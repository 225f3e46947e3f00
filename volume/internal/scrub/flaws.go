package scrub

import (
	"errors"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
	"weed/volume/internal/core"
)

// maxFlaws bounds the damage that is remembered of one volume. One page may hold 128 records.
const maxFlaws = 1024

// A flaw is damage that is not repaired yet. A pass, a read, a new copy or the disk may have met it.
type flaw struct {
	storage.Damage
	outlook outlook
	blob    blobState
	key     blob.Key // of a liveBlob
	unseen  bool     // it was known before the pass under way, which has not met it yet
}

// outlook is the result of the last repair.
type outlook uint8

const (
	untried  outlook = iota
	failed           // another copy may have the record, as when its server is down
	hopeless         // no member has it
)

// blobState says whether anybody still needs a damaged record.
type blobState uint8

const (
	unknownBlob blobState = iota
	liveBlob
	deadBlob
)

// flaws is the known damage of one volume. Scrubber.mu guards it.
type flaws struct {
	list        []flaw
	generation  string // of the file that the offsets are meant for
	columnEpoch uint64 // of that file. A rebuilt column begins with the first generation again
	// unlisted says that there is, or may be, more damage: the list was full, or the last process knew of some. Only a pass ends that.
	unlisted bool
}

func (f *flaws) at(offset int64) *flaw {
	if i := slices.IndexFunc(f.list, func(known flaw) bool { return known.Offset == offset }); i >= 0 {
		return &f.list[i]
	}
	return nil
}

// harmful counts the flaws that concern more than deleted blobs.
func (f *flaws) harmful() (n int) {
	for i := range f.list {
		if f.list[i].blob != deadBlob {
			n++
		}
	}
	return n
}

func (f *flaws) hasDamage() bool { return f.unlisted || f.harmful() > 0 }

// needsVacuum reports whether all damage is in deleted blobs, so that a compaction would remove it.
func (f *flaws) needsVacuum() bool {
	return f.harmful() == 0 && slices.ContainsFunc(f.list, func(known flaw) bool { return known.outlook == hopeless })
}

func (f *flaws) ranges() (all []wire.DamagedRange) {
	for _, known := range f.list[:min(len(f.list), maxDamagedListed)] {
		all = append(all, wire.DamagedRange{Offset: known.Offset, Length: known.Length, Reason: known.Reason})
	}
	return all
}

// edit changes the flaws of a volume. It drops the flaws of a file that a compaction has replaced.
func (s *Scrubber) edit(v *replica.Volume, change func(*scrubState)) {
	generation := core.Generation(v.Origin())
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.state(v.ID())
	had, hadGarbage := state.hasDamage(), state.needsVacuum()
	switch epoch := epochOfLog(v); {
	case epoch == state.columnEpoch:
	case state.columnEpoch == 0:
		state.columnEpoch = epoch
	case s.isServed(v):
		state.flaws, state.repairs = flaws{columnEpoch: epoch}, repairs{}
	default: // a late finding in the log that was replaced
		return
	}
	if state.generation != generation {
		if len(state.list) > 0 && had { // a blob may have moved with its damage
			state.unlisted, state.ordered = true, true
			signal(s.wake)
		}
		state.list, state.generation = nil, generation
	}
	if change(state); had != state.hasDamage() || hadGarbage != state.needsVacuum() {
		signal(s.save) // a restart must not hide it
		s.Changed()
	}
}

// epochOfLog returns the epoch in which the log of a column was created, or 0. A column that is reopened or renewed keeps its damage.
func epochOfLog(v *replica.Volume) uint64 {
	if c := v.ColumnState(); c != nil {
		return c.Epoch
	}
	return 0
}

// note remembers damage, and returns how much of it is news.
func (s *Scrubber) note(v *replica.Volume, found ...storage.Damage) (news int) {
	s.edit(v, func(state *scrubState) {
		for _, d := range found {
			switch known := state.at(d.Offset); {
			case known != nil:
				known.unseen = false
			case len(state.list) < maxFlaws || d.Offset == storage.WholeCopy:
				state.list, state.intact = append(state.list, flaw{Damage: d}), false
				news++
			default:
				state.unlisted = true
			}
		}
	})
	return news
}

// NoteDamaged remembers a blob that can't be read, until it is repaired or gone, or until the next pass. It reports whether that is news.
func (s *Scrubber) NoteDamaged(v *replica.Volume, key blob.Key) (isNew bool) {
	offset, there := v.OffsetOf(key)
	isNew = there && s.note(v, storage.Damage{Offset: offset, Reason: "a read has failed here"}) > 0
	if isNew && v.ColumnState() != nil { // the read has not tried to repair it
		signal(s.tend)
	}
	return isNew
}

// noteOutcome takes the result of a repair.
func (s *Scrubber) noteOutcome(v *replica.Volume, d storage.Damage, err error) {
	if errors.Is(err, upkeep.ErrNotKept) {
		s.note(v, storage.Damage{Offset: storage.WholeCopy, Reason: upkeep.ErrNotKept.Error()})
	}
	s.edit(v, func(state *scrubState) {
		state.repairedSincePass = state.repairedSincePass || err == nil
		switch known := state.at(d.Offset); {
		case known == nil:
		case err == nil:
			state.list = slices.DeleteFunc(state.list, func(f flaw) bool { return f.Offset == d.Offset })
		case errors.Is(err, core.ErrNoIntactCopy), errors.Is(err, core.ErrGarbage):
			known.Damage, known.outlook = d, hopeless
		default:
			known.Damage, known.outlook = d, failed
		}
	})
}

// flawsOf returns the known damage of a volume, and first looks up which blobs were deleted or replaced. It asks only the index, because a
// failing disk must not be read again and again.
func (s *Scrubber) flawsOf(v *replica.Volume) (all []flaw) {
	s.edit(v, func(state *scrubState) { all = slices.Clone(state.list) })
	if v.DamagedWhenOpened() { // its index may lack the damaged blobs
		return all
	}
	for i := range all {
		f := &all[i]
		if f.blob == unknownBlob && f.Offset != storage.WholeCopy && f.Offset < v.SizeBytes() {
			f.key, _ = v.KeyAt(f.Offset)
			f.blob = liveBlob
		}
		if now, there := v.OffsetOf(f.key); f.blob == liveBlob && (!there || now != f.Offset) {
			f.blob = deadBlob
		}
	}
	s.edit(v, func(state *scrubState) {
		for _, f := range all {
			if known := state.at(f.Offset); known != nil {
				known.blob, known.key = f.blob, f.key
			}
		}
	})
	return all
}

// Damage returns the damaged records of a volume. needed says that some blob may depend on a copy that is no member.
func (s *Scrubber) Damage(v *replica.Volume) (all []storage.Damage, needed bool) {
	s.found.Add(uint64(s.note(v, v.Suspects()...)))
	for _, f := range s.flawsOf(v) {
		if f.Offset != storage.WholeCopy {
			all = append(all, f.Damage)
		}
	}
	s.edit(v, func(state *scrubState) { needed = state.hasDamage() })
	return all, needed
}

// MayMark reports whether damaged records may leave this server marked as lost. They may not while a member could have them intact,
// because the new copy might replace that very member. The caller asks again. MayMark never waits.
func (s *Scrubber) MayMark(v *replica.Volume, found []storage.Damage) (may bool) {
	if len(found) == 0 {
		return true
	}
	if news := s.note(v, found...); news > 0 {
		s.found.Add(uint64(news))
		signal(s.tend)
	}
	// A group whose epoch has not begun can't repair anything before its members have these records.
	if m := v.Member(); m == nil || len(m.Status().Config.Members) <= 1 || !m.Status().InSync {
		return true
	}
	s.edit(v, func(state *scrubState) {
		may = state.epoch == epochOf(v) && !slices.ContainsFunc(found, func(d storage.Damage) bool {
			known := state.at(d.Offset)
			return known == nil || known.outlook != hopeless
		})
	})
	return may
}

// signal wakes the goroutine that waits at a channel of capacity 1.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
