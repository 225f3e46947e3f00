package storage

import (
	"errors"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// TestRoomThatCameBackUnseen: a disk is full for a moment, and has room again before anybody looks. What counts is how
// much there was when an append failed, not how much there is when that is noticed.
func TestRoomThatCameBackUnseen(t *testing.T) {
	disk := vfs.NewMem()
	s, v := createTestVolume(t, disk, Config{})
	defer closeStore(t, s)
	mustPut(t, v, 1, payload(1, 1000))
	disk.SetCapacity(64 << 10)
	large := &Needle{Key: 2, Cookie: testCookie, Data: payload(2, 3<<20)}
	if err := v.Put(large); !errors.Is(err, ErrNoSpace) {
		t.Fatal(err)
	}
	disk.SetCapacity(4 << 20)
	if !s.CheckSpace() || v.ReadOnly() != 0 {
		t.Fatalf("it stays read-only: %s", v.ReadOnly())
	}
	if err := v.Put(large); err != nil {
		t.Fatal(err)
	}

	// With as little room as there was it stays full.
	if err := v.Put(&Needle{Key: 3, Cookie: testCookie, Data: payload(3, 2<<20)}); !errors.Is(err, ErrNoSpace) {
		t.Fatal(err)
	}
	for range 3 {
		s.CheckSpace()
		if v.ReadOnly() != CauseNoSpace {
			t.Fatalf("read-only: %q", v.ReadOnly())
		}
	}
}

// TestSlotsByRoom: without a number of volumes for a directory, what is free and what the volumes hold decide.
func TestSlotsByRoom(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		name             string
		capacity, others uint64 // in bytes
		minFree          float64
		limit            int64
		max, free        int
	}{
		{"50 GB", 50e9, 0, 1, 0, 184, 184},
		{"76 GB with the limit that masters have", 76e9, 0, 1, 30000 << 20, 280, 280},
		{"a small one", 1 * gib, 0, 1, 0, 7, 3},
		{"small volumes", 10 * gib, 0, 0, 100 << 20, 409, 409},
		{"others are on it", 100 * gib, 90 * gib, 1, 0, 36, 36},
		{"full", 100 * gib, 99.5 * gib, 1, 0, 7, 0},
		{"full to the last byte", 100 * gib, 100 * gib, 0, 0, 7, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			disk := &crowdedDisk{FS: vfs.NewMem(), usage: vfs.Usage{TotalBytes: c.capacity, FreeBytes: c.capacity - c.others}}
			s, err := OpenStore(disk, []Directory{{Path: testDir}}, Config{MinFreePercent: c.minFree})
			if err != nil {
				t.Fatal(err)
			}
			defer closeStore(t, s)
			if err := s.SetSizeLimit(c.limit); err != nil {
				t.Fatal(err)
			}
			if d := s.Directories()[0]; d.MaxVolumes != c.max || d.FreeSlots != c.free {
				t.Errorf("%+v", d)
			}
			_, err = s.Create(1, "", blob.Placement{}, blob.TTL{})
			if c.free == 0 && !errors.Is(err, ErrNoSpace) || c.free > 0 && err != nil {
				t.Errorf("a new volume: %v", err)
			}
		})
	}
}

// TestReserveOutlivesABurst: what is kept free is not used up by those who write before anybody looks at the disk.
func TestReserveOutlivesABurst(t *testing.T) {
	disk := vfs.NewMem()
	disk.SetCapacity(2 << 20)
	s, v := createTestVolume(t, disk, Config{MinFreePercent: 50})
	defer closeStore(t, s)
	s.CheckSpace()
	const size = 64 << 10
	puts := 0
	for ; puts < 32; puts++ {
		if err := v.Put(&Needle{Key: blob.Key(puts + 1), Cookie: testCookie, Data: payload(1, size)}); err != nil {
			if !errors.Is(err, ErrNoSpace) {
				t.Error(err)
			}
			break
		}
	}
	if puts < 15 || puts > 17 {
		t.Errorf("%d puts of 64 KiB were taken while 1 MiB could be used", puts)
	}
	mustDelete(t, v, 1)
	disk.SetCapacity(8 << 20)
	if !s.CheckSpace() || v.ReadOnly() != 0 {
		t.Errorf("with room again: %q", v.ReadOnly())
	}
}

// TestCopyWhereThereIsRoom: a copy of a known length goes to the directory that can take it, not to the one with most slots.
func TestCopyWhereThereIsRoom(t *testing.T) {
	disk := &crowdedDisk{FS: vfs.NewMem(), usage: vfs.Usage{TotalBytes: 100 << 20, FreeBytes: 10 << 20}, other: "/large",
		otherUsage: vfs.Usage{TotalBytes: 100 << 20, FreeBytes: 60 << 20}}
	s, err := OpenStore(disk, []Directory{{Path: testDir, MaxVolumes: 100}, {Path: "/large", MaxVolumes: 3}}, Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer closeStore(t, s)
	for id, want := range []int{0, 1} {
		if _, err := s.CreateCopy(blob.VolumeID(id+1), "", blob.Placement{}, blob.TTL{}, 0, uint64(want)*50<<20); err != nil {
			t.Fatal(err)
		}
		if got := s.Volumes()[id].Directory; got != want {
			t.Errorf("volume %d is in directory %d", id+1, got)
		}
	}
	var room *NoRoomError
	if _, err := s.CreateCopy(3, "", blob.Placement{}, blob.TTL{}, 0, 70<<20); !errors.As(err, &room) || room.NeedBytes != 70<<20 {
		t.Errorf("%v", err)
	}
}

// crowdedDisk tells another usage than its own.
type crowdedDisk struct {
	vfs.FS
	usage vfs.Usage

	other      string // a directory on another disk
	otherUsage vfs.Usage
}

func (d *crowdedDisk) Usage(name string) (vfs.Usage, error) {
	if name == d.other {
		return d.otherUsage, nil
	}
	return d.usage, nil
}

// TestMirrorSaysWhatItNeeds: a backup that does not fit is refused before it fills the disk.
func TestMirrorSaysWhatItNeeds(t *testing.T) {
	m := newMirrored(t)
	m.fill(t, 1, 10)
	mustPut(t, m.v, 20, payload(1, 3<<20))
	disk := vfs.NewMem()
	disk.SetCapacity(2 << 20)
	var room *NoRoomError
	if _, err := updateMirror(disk, m.log()); !errors.As(err, &room) || room.NeedBytes < 3<<20 {
		t.Errorf("%v", err)
	}
	if u, err := disk.Usage("/"); err != nil || u.FreeBytes < u.TotalBytes-1000 {
		t.Errorf("%+v, %v", u, err)
	}
	disk.SetCapacity(8 << 20)
	mustUpdate(t, disk, m.log())
	mustPut(t, m.v, 21, payload(2, 6<<20))
	if _, err := updateMirror(disk, m.log()); !errors.As(err, &room) || room.NeedBytes < 6<<20 || room.NeedBytes > 7<<20 {
		t.Errorf("what is new does not fit: %v", err)
	}
}

// TestCloseOnAFullDisk: a server that ends while its disk is full has done nothing wrong, and loses nothing.
func TestCloseOnAFullDisk(t *testing.T) {
	disk := vfs.NewMem()
	s, v := createTestVolume(t, disk, Config{})
	mustPut(t, v, 1, payload(1, 3000))
	u, err := disk.Usage("/")
	if err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(u.TotalBytes - u.FreeBytes)
	closeStore(t, s)
	s, v = openTestVolume(t, disk, Config{})
	wantData(t, v, 1, payload(1, 3000))
	closeStore(t, s)
}
