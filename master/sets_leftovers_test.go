package master

import (
	"testing"

	"weed/internal/wire"
)

func TestReturningColumnIsDeletedOnlyIfItsSetWasRemoved(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	own, other, up := s.disks[0], s.disks[1], s.disks[2:]
	s.pulses(5, up...)
	s.post("/col/delete?collection=c").want(t, 200, "")
	s.restart(false, up...)
	s.pulses(5, up...)
	s.expect("columns on the disks that are away", s.columns() == 2)

	other.edit(func(info *wire.VolumeInfo) { info.Column.Set = 77 })
	own.beat(true)
	s.pulses(3, s.disks...)
	left := s.overview().Leftovers
	s.expect("only the column of the removed set deleted", own.holds() == 0 && other.holds() == 1)
	s.expect("the other column listed", len(left) == 1 && left[0] == wire.Leftover{Volume: 1, Set: 77, Bytes: 1000})

	for query, status := range map[string]int{"": 406, "?volumeId=1": 406, "?volumeId=1&set=x": 406, "?volumeId=1&set=78": 404, "?volumeId=1&server=a:1": 404} {
		s.post(wire.PathLeftoverGiveUp+query).want(t, status, "")
	}
	s.post(wire.PathLeftoverGiveUp+left[0].Query()).want(t, 200, "")
	s.pulses(1, s.disks...)
	s.expect("nothing left", s.columns() == 0 && s.overview().Leftovers == nil)
}
