package diskset

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
)

// SeatDir returns the directory of a seat, or "" if its disk is not there.
func (s *Set) SeatDir(seat Seat) string {
	if i := s.Ordinal(seat.Disk); i >= 0 && s.At(i) != "" {
		return filepath.Join(s.places[i].path, seat.Dir)
	}
	return ""
}

// AddSeats gives the machine at least so many seats. The new ones have no disk yet.
func (s *Set) AddSeats(count int) {
	for len(s.Seats) < count {
		s.Seats = append(s.Seats, Seat{Name: newName()})
	}
}

// HasSpare reports whether a disk could take a seat.
func (s *Set) HasSpare() bool { return s.spare() >= 0 }

// spare returns the disk for the next seat, or -1. A fast directory comes first, and then the most free space.
func (s *Set) spare() (best int) {
	best = -1
	for i, p := range s.places {
		if !s.isVacant(i) || p.fast && !s.fits(p) {
			continue
		}
		if best < 0 || p.fast && !s.places[best].fast || p.fast == s.places[best].fast && p.space().FreeBytes > s.places[best].space().FreeBytes {
			best = i
		}
	}
	return best
}

func (s *Set) isVacant(i int) bool {
	return s.Status(i).State.Writable() && !s.HasSeat(i) && !s.IsDrained(i)
}

// HasSeat reports whether a seat is on the disk at the path with an ordinal.
func (s *Set) HasSeat(i int) bool {
	return slices.ContainsFunc(s.Seats, func(seat Seat) bool { return seat.Disk != "" && seat.Disk == s.places[i].disk })
}

// Move gives a seat an empty directory on a spare disk. The seat never returns to its old directory.
func (s *Set) Move(ctx context.Context, seat int) {
	spare := s.spare()
	if spare < 0 { // it has just failed
		return
	}
	to := s.places[spare]
	s.move(seat, to.disk)
	s.cfg.Log.Warn("a master and its copy of the metadata move to another disk, and fetch their state again", "directory", to.path)
	s.Save(ctx)
}

// Renew gives a seat an empty directory on the same disk.
func (s *Set) Renew(ctx context.Context, seat int) {
	s.move(seat, s.Seats[seat].Disk)
	s.Save(ctx)
}

// Drop gives up a seat.
func (s *Set) Drop(seat int) {
	s.move(seat, "")
	s.Seats = slices.Delete(s.Seats, seat, seat+1)
	for i := range s.Seats {
		s.Seats[i].Settled = 0
	}
}

// KeepOnly gives up all seats but one, for a recovery. It returns when the disk of that seat has the new layout.
func (s *Set) KeepOnly(ctx context.Context, seat int) error {
	for other := len(s.Seats) - 1; other >= 0; other-- {
		if other != seat {
			s.Drop(other)
		}
	}
	// A new name has no generations, so no directory can retire this one, also if its master is the copy of another seat's master.
	s.Seats[0].Name = newName()
	// A lost disk may have seen changes that the others have missed. If it returns, its layout must not bring the old seats back.
	const skippedRevisions = 1 << 20
	s.Clustered, s.Revision = false, s.Revision+skippedRevisions
	return s.Save(ctx)[s.Ordinal(s.Seats[0].Disk)]
}

// HasLeftovers reports whether Sweep has something to do.
func (s *Set) HasLeftovers() bool { return slices.ContainsFunc(s.Left, s.canSweep) }

func (s *Set) canSweep(left Seat) bool {
	i := s.Ordinal(left.Disk)
	return i >= 0 && !s.Status(i).State.Broken()
}

// Sweep deletes a directory that a seat has left. The caller has made sure that all seats have caught up.
func (s *Set) Sweep(ctx context.Context) {
	k := slices.IndexFunc(s.Left, s.canSweep)
	if k < 0 { // its disk has just failed
		return
	}
	left := s.Left[k]
	dir := s.SeatDir(left)
	err := onEach([]*place{s.places[s.Ordinal(left.Disk)]}, patience, errors.New("it takes long"), func(p *place) error {
		if err := Check(p.path, left.Disk); err != nil {
			return err
		}
		if left.Dir != ConvertedDir {
			return os.RemoveAll(dir)
		}
		return cmp.Or(os.RemoveAll(filepath.Join(dir, "master")), os.RemoveAll(filepath.Join(dir, "filer")))
	})[0]
	if err != nil {
		s.cfg.Log.Warn("an old copy of the metadata was not deleted: delete it by hand", "directory", dir, "error", err)
	}
	s.Left = slices.Delete(s.Left, k, k+1)
	s.Save(ctx)
}
