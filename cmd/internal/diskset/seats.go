package diskset

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"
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

// Homeless returns a seat whose disk is gone or has been broken for a time, if another disk can take it. Otherwise it returns -1.
func (s *Set) Homeless(grace time.Duration) int {
	if s.spare() < 0 {
		return -1
	}
	return slices.IndexFunc(s.Seats, func(seat Seat) bool {
		i := s.Ordinal(seat.Disk)
		return i < 0 || !s.places[i].brokenAt.IsZero() && time.Since(s.places[i].brokenAt) >= grace
	})
}

// spare returns the disk with the most free space among those that work and have no seat, or -1.
func (s *Set) spare() (best int) {
	free := func(i int) uint64 {
		if usage := s.places[i].usage.Load(); usage != nil {
			return usage.FreeBytes
		}
		return 0
	}
	best = -1
	for i, p := range s.places {
		if s.Status(i).State.Writable() && !slices.ContainsFunc(s.Seats, func(seat Seat) bool { return seat.Disk == p.disk }) && (best < 0 || free(i) > free(best)) {
			best = i
		}
	}
	return best
}

// Move gives the seat that Homeless has returned an empty directory on another disk. The caller has made sure that the other masters
// have a leader: otherwise the empty directory could not join, and the old one may be all that a majority lacks.
func (s *Set) Move(ctx context.Context, seat int) {
	to := s.places[s.spare()]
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
