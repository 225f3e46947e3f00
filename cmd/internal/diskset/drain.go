package diskset

import (
	"cmp"
	"slices"
)

// IsDrained reports whether the operator drains the disk at the path with an ordinal, or has drained it.
func (s *Set) IsDrained(i int) bool { return cmp.Or(s.disk(s.places[i].disk), &Disk{}).Drained }

// SetDrained notes the masters' mark for the disk at the path with an ordinal. The next Save writes it.
func (s *Set) SetDrained(i int, on bool) {
	if d := s.disk(s.places[i].disk); d != nil {
		d.Drained = on
	}
}

// AmpleSpares counts the disks that could take a seat, and have space for the metadata to double. A seat that works moves only to such a disk.
func (s *Set) AmpleSpares() (count int) {
	for i, p := range s.places {
		if s.isVacant(i) && s.fits(p) {
			count++
		}
	}
	return count
}

// CameFrom reports whether a seat has left a directory behind on the disk at the path with an ordinal.
func (s *Set) CameFrom(seat, i int) bool {
	return slices.ContainsFunc(s.Left, func(left Seat) bool { return left.Name == s.Seats[seat].Name && left.Disk == s.places[i].disk })
}
