package scrub

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"weed/replica"
	"weed/storage"
)

// Known damage is repaired beside the passes, because a pass of another volume may take an hour. Only the damaged records are read for that.

// tendEvery is how often the volumes are asked for new damage. A repair that has failed is repeated after that time, and then half as often
// each time, down to once in scrubRetry.
const tendEvery = 5 * time.Second

// repairs is how the repairs of one volume stand. Scrubber.mu guards it.
type repairs struct {
	tending bool   // a goroutine works on them
	epoch   uint64 // of the group when they were last tried
	retryAt time.Time
	wait    time.Duration

	repairedSincePass bool
	unsettled         bool // the last pass could not begin
	// These say what the last look at the volume has seen.
	length        int64
	openedDamaged bool
}

func epochOf(v *replica.Volume) uint64 {
	if m := v.Member(); m != nil {
		return m.Status().Config.Epoch
	}
	return 0
}

// tendAll runs until ctx ends. Each damaged volume gets its own goroutine, because a disk or another server may hang.
func (s *Scrubber) tendAll(ctx context.Context, group *sync.WaitGroup) {
	tick := time.NewTicker(cmp.Or(s.cfg.TendEvery, tendEvery))
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-s.tend:
		}
		ids, _ := s.held()
		for _, id := range ids {
			if v, ok := s.target.Volume(id); ok && v.Disabled().Err() == nil && s.beginTending(v) {
				group.Go(func() {
					defer s.edit(v, func(state *scrubState) { state.tending = false })
					s.tendVolume(ctx, v)
				})
			}
		}
	}
}

// beginTending reports whether a volume needs a closer look. It does not touch the disk.
func (s *Scrubber) beginTending(v *replica.Volume) bool {
	v.DropAsideIfWhole()
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.state(v.ID())
	// Only a pass finds the damage of a copy whose disk has come back, or the damage that the last process knew.
	cameBack := v.DamagedWhenOpened() && !state.openedDamaged && s.rate > 0
	settled := state.unsettled && (state.unlisted || v.HasMarks()) && v.Member() != nil && v.Member().Status().InSync
	if (cameBack || settled) && s.reading != v.ID() {
		state.due, state.place = time.Time{}, time.Time{}
		signal(s.wake)
	}
	if state.openedDamaged = v.DamagedWhenOpened(); state.tending {
		return false
	}
	state.tending = len(state.list) > 0 || v.HasSuspects() || state.length != v.LogLength()
	state.length = v.LogLength()
	return state.tending
}

// noteUnlinked saves a log that was deleted while it is open. It would take writes that the next start does not find.
func (s *Scrubber) noteUnlinked(v *replica.Volume) {
	if v.Unlinked() {
		s.note(v, storage.Damage{Offset: storage.WholeCopy, Length: v.SizeBytes(), Reason: "the file of the log was deleted"})
	}
}

func (s *Scrubber) tendVolume(ctx context.Context, v *replica.Volume) {
	s.noteUnlinked(v)
	s.found.Add(uint64(s.note(v, v.Suspects()...)))
	s.flawsOf(v)
	due := s.dueRepairs(v)
	isWhole := func(d storage.Damage) bool { return d.Offset == storage.WholeCopy }
	if records := slices.DeleteFunc(slices.Clone(due), isWhole); len(records) > 0 {
		s.repairRecords(ctx, v, records)
	}
	if i := slices.IndexFunc(due, isWhole); i >= 0 {
		err := s.target.Recreate(ctx, v)
		if s.noteOutcome(v, due[i], err); err != nil {
			s.logger.Error("the files of a damaged volume can't be written again", "volume", v.ID(), "reason", due[i].Reason, "error", err)
			return
		}
		s.Order(v.ID())
	}
}

func (s *Scrubber) repairRecords(ctx context.Context, v *replica.Volume, due []storage.Damage) {
	now, _, end, err := s.target.Extent(v.ID())
	if err != nil || now != v {
		s.edit(v, func(state *scrubState) {
			for _, d := range due {
				if known := state.at(d.Offset); known != nil {
					known.outlook = untried
				}
			}
		})
		return
	}
	repaired := false
	for i := 0; i < len(due) && ctx.Err() == nil; i++ {
		err := s.target.Repair(v, due[i], end)
		s.noteOutcome(v, due[i], err)
		repaired = repaired || err == nil
	}
	if repaired { // bad sectors come in groups, and only a pass lets a copy that was opened damaged take part again
		s.Order(v.ID())
	}
}

// dueRepairs returns the damage that is new, or all damage if its time has come.
func (s *Scrubber) dueRepairs(v *replica.Volume) (due []storage.Damage) {
	s.edit(v, func(state *scrubState) {
		epoch, now := epochOf(v), time.Now()
		regrouped := state.epoch != epoch // a new member may have the records
		if state.epoch = epoch; regrouped || len(state.list) == 0 {
			state.retryAt, state.wait = time.Time{}, 0
		}
		again := len(state.list) > 0 && !now.Before(state.retryAt)
		if again {
			state.wait = min(max(2*state.wait, cmp.Or(s.cfg.TendEvery, tendEvery)), scrubRetry)
			state.retryAt = now.Add(state.wait)
		}
		for i := range state.list {
			f := &state.list[i]
			if regrouped {
				f.outlook = untried
			}
			if !f.InVain && (again || f.outlook == untried) {
				due = append(due, f.Damage)
			}
		}
	})
	return due
}
