package diskset

import (
	"context"
	"slices"
)

// Two disks that return as older snapshots may both remember three voters. They are a majority of those three, and would elect a leader
// beside the leader of the five. Raft can't see that, but the layout on each of these disks is as old as its directory.

// SeatsHaveLayout reports whether the disk of every seat has the current revision. A later start then knows all seats, whichever of these
// disks it finds.
func (s *Set) SeatsHaveLayout() bool {
	return !slices.ContainsFunc(s.Seats, func(seat Seat) bool {
		i := s.Ordinal(seat.Disk)
		return seat.Disk != "" && (i < 0 || s.places[i].err != nil || s.places[i].revision != s.Revision)
	})
}

// Settle records that the directory of each seat knows all voters. The caller has made sure of that.
func (s *Set) Settle(ctx context.Context) {
	s.saved = nil // a snapshot with the current revision may be from before the last vote
	if s.Save(ctx); !s.SeatsHaveLayout() {
		return
	}
	for i := range s.Seats {
		if s.Seats[i].Settled == 0 {
			s.Seats[i].Settled = s.Revision
		}
	}
	s.Save(ctx)
}

// renewSetBack gives an empty directory to each seat whose disk has gone back to a time before it was settled. It must run before
// that disk gets the current layout. If most seats have gone back, they are all that there is, and they stay.
func (s *Set) renewSetBack() {
	var setBack []int
	sound := 0
	for number, seat := range s.Seats {
		i := s.Ordinal(seat.Disk)
		if i >= 0 && s.places[i].err == nil && s.found[i].file != nil && s.found[i].file.layout.Revision < seat.Settled {
			setBack = append(setBack, number)
		} else if seat.Settled > 0 {
			sound++
		}
	}
	if sound <= len(s.Seats)/2 {
		return
	}
	for _, number := range setBack {
		s.cfg.Log.Warn("a disk has an older state than it had before, so its master and its copy of the metadata fetch their state again",
			"directory", s.SeatDir(s.Seats[number]))
		s.move(number, s.Seats[number].Disk)
	}
}
