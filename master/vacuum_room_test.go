package master

import (
	"encoding/json"
	"slices"
	"sync/atomic"
	"testing"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/wire"
	"weed/master/internal/vacuum"
)

const mb = 1 << 20

// withDisk makes a volume server tell of its only disk.
func (v *volumeServer) withDisk(shortMB, copyMB uint64) {
	v.locked(func() { v.hb.Disks = []wire.Disk{{Dir: "/data", ShortBytes: shortMB * mb, CopyBytes: copyMB * mb}} })
}

// sized is a volume with so many MB, of which some are deleted.
func sized(id uint32, sizeMB, deletedMB uint64, change func(*wire.VolumeInfo)) wire.VolumeInfo {
	return garbageVolume(id, 0, func(i *wire.VolumeInfo) {
		i.SizeBytes, i.DeletedByteCount = sizeMB*mb, deletedMB*mb
		if change != nil {
			change(i)
		}
	})
}

func (f *fixture) vacuum(query string) (skipped map[uint32]vacuum.SkippedVolume) {
	f.Helper()
	r := f.get("/vol/vacuum"+query).want(f, 200, `{"Version":"test","Topology":{"Max":`)
	var answer struct{ Skipped []vacuum.SkippedVolume }
	if err := json.Unmarshal([]byte(r.body), &answer); err != nil {
		f.Fatal(err)
	}
	skipped = map[uint32]vacuum.SkippedVolume{}
	for _, s := range answer.Skipped {
		skipped[uint32(s.VolumeID)] = s
	}
	return skipped
}

// TestVacuumOfAFullDisk: however little is garbage, the smallest copies are made that let a full disk take blobs again, and
// no more.
func TestVacuumOfAFullDisk(t *testing.T) {
	f := start(t, func(c *Config) { c.GarbageThreshold = 1 })
	a := f.volumeServer("dc1", "r1", 7)
	vacuumable(a, nil)
	a.withDisk(30, 60)
	a.set(sized(1, 1000, 90, nil))
	a.set(sized(2, 70, 20, nil)) // fits, but is not enough
	a.set(sized(3, 95, 20, nil)) // fits after that
	a.set(sized(4, 500, 20, nil))
	a.set(sized(5, 50, 0, nil))
	a.beat(true)
	skipped := f.vacuum("")
	held := a.copies()
	if held[2].CompactRevision != 1 {
		t.Errorf("the smallest was not vacuumed: %+v, %+v", held, skipped)
	}
	if skipped[3].NeedBytes != 75*mb { // its server does not tell of the room that the first one has given back
		t.Errorf("the next one was not tried: %+v", skipped)
	}
	for _, id := range []uint32{1, 4} {
		if held[id].CompactRevision != 0 || skipped[id].Reason != map[uint32]string{
			1: "9% of it is garbage, less than the threshold of 100%", 4: "4% of it is garbage, less than the threshold of 100%"}[id] {
			t.Errorf("volume %d: %+v, %+v", id, held[id], skipped[id])
		}
	}
	if _, told := skipped[5]; told {
		t.Error("a volume without garbage is told of")
	}
}

// TestVacuumWithoutRoom: where a copy does not fit on one of its disks none is compacted, and the answer says what it needs
// and where. A disk that can't be saved has nothing copied.
func TestVacuumWithoutRoom(t *testing.T) {
	f := start(t, nil)
	a, b := f.volumeServer("dc1", "r1", 7), f.volumeServer("dc2", "r1", 7)
	doneA, doneB := vacuumable(a, nil), vacuumable(b, nil)
	a.withDisk(0, 1000)
	b.withDisk(500, 40)
	twice := func(i *wire.VolumeInfo) { i.ReplicaPlacement.DiffDataCenterCount = 1 }
	a.set(sized(1, 100, 50, twice))
	b.set(sized(1, 100, 50, twice))
	f.complete(1, a, b)
	b.set(sized(2, 20, 2, nil))
	b.beat(true)
	skipped := f.vacuum("")
	want := vacuum.SkippedVolume{VolumeID: 1, NeedBytes: 50 * mb, RoomBytes: 40 * mb, Server: b.url, Directory: "/data",
		Reason: "not enough space on " + b.url + " in /data: its copy needs 50 MB there, and 40 MB are available: free some space"}
	if skipped[1] != want || skipped[2].Reason != "10% of it is garbage, less than the threshold of 30%" {
		t.Errorf("%+v", skipped)
	}
	f.get("/vol/vacuum?volumeId=1").want(t, 409, "its copy needs 50 MB there")
	if doneA.Load() != 0 || doneB.Load() != 0 {
		t.Errorf("%d and %d volumes were vacuumed", doneA.Load(), doneB.Load())
	}
}

// TestMoveWithoutRoom: a volume is not moved to a disk that can't take it.
func TestMoveWithoutRoom(t *testing.T) {
	f := start(t, nil)
	a, b := f.volumeServer("dc1", "r1", 7), f.volumeServer("dc1", "r1", 7)
	a.set(sized(1, 100, 0, nil))
	b.locked(func() { b.hb.Disks = []wire.Disk{{Dir: "/data", SpareBytes: 90 * mb}} })
	f.complete(1, a)
	b.beat(true)
	f.post("/vol/move?volumeId=1&from="+a.url+"&to="+b.url).want(t, 409, "not enough space on "+b.url+": a copy needs 100 MB")
	f.post("/server/drain?server="+a.url).want(t, 409, "not enough space for 1 of the 1 volumes")
}

func TestDiskFullOfGarbageIsAnErrorOnlyIfVacuumsFail(t *testing.T) {
	f, refused := start(t, nil), new(atomic.Bool)
	a := f.volumeServer("dc1", "r1", 7)
	vacuumable(a, refused)
	sizeMB := uint64(100)
	write := func() (kinds []problems.Kind) {
		for range 4 {
			sizeMB += 10
			a.set(sized(1, sizeMB, 50, nil))
			a.beat(false)
			f.pulses(1)
		}
		var o wire.Overview
		if err := json.Unmarshal([]byte(f.get(wire.PathOverview).body), &o); err != nil {
			t.Fatal(err)
		}
		for _, p := range problems.Of(&client.ClusterStatus{}, &o, f.clock.Now()) {
			kinds = append(kinds, p.Kind)
		}
		return kinds
	}
	a.withDisk(30, 1000)
	a.set(sized(1, sizeMB, 0, nil))
	f.complete(1, a)
	if got := write(); slices.Contains(got, problems.DiskFull) || slices.Contains(got, problems.TooFewDisks) {
		t.Errorf("while vacuums work: %v", got)
	}
	refused.Store(true)
	if got := write(); !slices.Contains(got, problems.DiskFull) || !slices.Contains(got, problems.TooFewDisks) {
		t.Errorf("while vacuums fail: %v", got)
	}
}

func TestStripesArePacedBehindVacuums(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	if a := s.stripes(wire.AssignStripes{Collection: "c"}); a.Set == nil || a.BytesPerSecond != 0 {
		t.Fatalf("with ample space: %+v", a)
	}
	// One disk has less than a full volume of 200 MiB left. Each disk has the space for only one slot.
	for i, v := range s.disks {
		d := wire.Disk{Dir: "/d", TotalBytes: 3200 * mb, SpareBytes: uint64(100+1000*i) * mb, CopyBytes: 300 * mb, Slots: 40, Volumes: 1, FreeSlots: 1}
		v.locked(func() { v.hb.Disks, v.hb.Blocked = []wire.Disk{d}, 38 })
	}
	for range 3 {
		s.disks[0].edit(func(info *wire.VolumeInfo) { info.SizeBytes, info.DeletedByteCount = info.SizeBytes+40*mb, 10*mb })
		s.pulses(1, s.disks...)
	}
	// Six data columns have 100 MiB each, which have to last for a vacuum of 10 seconds.
	if a := s.stripes(wire.AssignStripes{Collection: "new"}); a.Set == nil || (a.BytesPerSecond+mb/2)/mb != 60 {
		t.Errorf("with little space: %+v", a)
	}
}
