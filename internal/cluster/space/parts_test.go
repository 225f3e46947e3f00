package space

import (
	"testing"

	"weed/internal/wire"
)

func TestPartsAddUpToTheDisks(t *testing.T) {
	bound := func(mount string) []wire.Disk {
		return []wire.Disk{{Mount: mount, FileSystem: "8:1", TotalBytes: 1000, WithheldBytes: 50, FreeBytes: 450, SpareBytes: 400}}
	}
	servers := []Server{{Name: "1", Host: "a", Disks: bound("/d1")}, {Name: "2", Host: "a", Disks: bound("/d2")}, {Name: "3", Host: "a", Disks: bound("/d3")},
		{Name: "4", Host: "b", Disks: append(bound("/d1"), wire.Disk{State: "failed", TotalBytes: 7})}}
	if raw := NewAccount(servers, 0, false).RawBytes; raw != 2000 {
		t.Errorf("two disks of 1,000 bytes have %d", raw)
	}
	metadata := []wire.MetadataCopy{{Server: "a:1", FileSystem: "8:1", Bytes: 30}, {Server: "a:2", FileSystem: "259:1", Bytes: 30}}
	for stored, want := range map[wire.Stored]Parts{
		{DataBytes: 300, RedundancyBytes: 100, UnencodedBytes: 200, GarbageBytes: 60, IndexBytes: 10}: {300, 100, 200, 60, 40, 300, 200, 800},
		{DataBytes: 1500, RedundancyBytes: 470}:                                                       {Data: 750, Redundancy: 235, Metadata: 15, Reserve: 200, Free: 800}, // it is compressed
	} {
		if got := PartsOf(servers, &stored, metadata); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestLaptopWithLittleFreeSpaceTakesData(t *testing.T) {
	const gb = 1 << 30
	for free, want := range map[uint64]int64{400: 355, 41: 14} {
		if got := finalSpare(&wire.Disk{TotalBytes: 500 * gb, CopyBytes: free * gb, SpareBytes: (free - 4) * gb}, 30*gb, true); got != want*gb {
			t.Errorf("with %d GB free, %d GB are spare, want %d", free, got/gb, want)
		}
	}
}

func TestGarbageInASnapshotIsNotUsable(t *testing.T) {
	for lasts, want := range map[bool]int64{false: 350, true: 50} {
		a := NewAccount([]Server{{Name: "a", Disks: []wire.Disk{{SpareBytes: 50, Unfreed: wire.Unfreed{Bytes: 9, Lasts: lasts}}}}}, 0, false)
		a.Keep(100, 300, []Piece{{"a", 400}})
		if got := a.Forecast([]Layout{Copies(1, 1)}); got.InPlace != want || got.Balanced != want {
			t.Errorf("got %+v, want %d", got, want)
		}
	}
}
