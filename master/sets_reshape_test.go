package master

import (
	"fmt"
	"testing"

	"weed/internal/wire"
	"weed/master/state"
)

func TestShrunkenSetIsReopened(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	resize := func(first uint32, bytes uint64) *wire.SetLocation {
		s.disks[0].edit(func(info *wire.VolumeInfo) {
			if info.Column.First == first {
				info.FileCount, info.SizeBytes, info.LogLength = 1, bytes, 1<<40
			}
		})
		s.pulses(1, s.disks...)
		return s.stripes(wire.AssignStripes{Collection: "c"}).Set
	}
	s.expect("a new set beside a full set", resize(1, 1<<40).First == 9)
	s.expect("no second open set", resize(1, 1000).First == 9)
	again := resize(9, 1<<40)
	s.expect("the first set in new epochs", again.First == 1 && again.Columns[0].Epoch == 2 && again.Columns[7].Epoch == 2)
	s.pulses(2, s.disks...)
	s.expect("a set that stays open", s.setOf(1).State == state.Writable)
	s.wantMargin(2, "")
	s.get("/vol/erasure?volumeId=10").want(t, 200, `"sets":[{"volumeId":9,"volumes":8,"intact":8,`)
}

func (v *volumeServer) hasSpare(bytes uint64) {
	v.locked(func() {
		v.hb.Disks = []wire.Disk{{Dir: v.url, State: "ok", TotalBytes: 1 << 42, FreeBytes: bytes + 1<<36, SpareBytes: bytes}}
	})
	v.beat(true)
}

func TestBalanceAndOperatorsMoveColumns(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	for _, v := range s.disks {
		v.edit(func(info *wire.VolumeInfo) { info.SizeBytes, info.Column.Phase = 1<<30, wire.ColumnClosed })
		v.hasSpare(1 << 32)
	}
	s.post("/vol/erasure/move?volumeId=1&shard=0&to="+s.disks[1].url).want(t, 409, "a disk of its own")
	fresh := s.addDisk("m0")
	fresh.hasSpare(1 << 41)
	s.pulses(10, s.disks...)
	s.expect("a column on the new disk, and no former column", fresh.holds() == 1 && s.columns() == 8)
	fresh.hasSpare(1 << 32)
	for id := range fresh.copies() {
		back := fmt.Sprintf("/vol/erasure/move?volumeId=%d&shard=0&to=%s", id, s.disks[id-1].url)
		s.post(back).want(t, 200, `"done":false`)
		s.pulses(3, s.disks...)
		s.post(back).want(t, 200, `"done":true`)
	}
	s.wantMargin(2, "")
}

func TestSetFollowsItsMachines(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	s.post("/vol/copies?replication=001").want(t, 200, `"volumes":8`)
	for i, want := range []string{"closed", "dissolving", "closed"} { // no scheme fits two machines, 4+2 fits three, and 6+2 four
		s.addDisk(fmt.Sprint("m", i+1))
		s.addDisk(fmt.Sprint("m", i+1))
		s.pulses(4, s.disks...)
		s.get("/vol/erasure").want(t, 200, fmt.Sprintf(`"state":%q,"scheme":"6+2","replication":"001"`, want))
	}
	s.pulses(10, s.disks...)
	s.expect("columns that survive a machine", len(s.survival().Machines) == 2)
}
