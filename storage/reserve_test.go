package storage

import (
	"errors"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// TestReserveGrowsWithinABurst: nobody looks at the disk while it is filled, and a tenth of it stays free all the same.
func TestReserveGrowsWithinABurst(t *testing.T) {
	const diskBytes, blobBytes = 10 << 20, 50 << 10
	disk := vfs.NewMem()
	disk.SetCapacity(diskBytes)
	s, v := createTestVolume(t, disk, Config{MinFreePercent: 1, ReserveForCompaction: true})
	defer closeStore(t, s)
	for key := blob.Key(1); v.CheckPut() == nil; key++ {
		mustPut(t, v, key, payload(uint64(key), blobBytes))
	}
	free := s.Directories()[0].Usage.FreeBytes
	if err := v.CheckPut(); !errors.Is(err, ErrNoSpace) || free < diskBytes/10 || free > diskBytes/10+2*blobBytes {
		t.Errorf("%d bytes are free: %v", free, err)
	}
}

// The clock stands still, so the grace of a full volume never ends.
func TestFullVolumeStopsByBytes(t *testing.T) {
	const diskBytes, blobBytes = 16 << 20, 20 << 10
	disk := vfs.NewMem()
	disk.SetCapacity(diskBytes)
	s, err := OpenStore(disk, []Directory{{Path: testDir}}, Config{ReserveForCompaction: true, Now: func() time.Time { return time.Unix(1e9, 0) }})
	if err != nil {
		t.Fatal(err)
	}
	defer closeStore(t, s)
	v, err := s.Create(7, "", blob.Placement{}, blob.TTL{})
	s.CheckSpace()
	for key := blob.Key(1); err == nil; key++ {
		err = v.Put(&Needle{Key: key, Cookie: testCookie, Data: payload(uint64(key), blobBytes)})
	}
	const stop = diskBytes / 16 * 9 / 8
	if !errors.Is(err, ErrFull) || v.SizeBytes() < stop || v.SizeBytes() > stop+2*blobBytes {
		t.Errorf("the volume stops at %d bytes: %v", v.SizeBytes(), err)
	}
	mustDelete(t, v, 1)
}

func TestOnlyARepairCreatesACopyInTheReserve(t *testing.T) {
	disk := vfs.NewMem()
	disk.SetCapacity(10 << 20)
	s, v := createTestVolume(t, disk, Config{MinFreePercent: 50})
	defer closeStore(t, s)
	mustPut(t, v, 1, payload(1, 5<<20))
	s.CheckSpace()
	if _, err := s.CreateCopy(8, "", blob.Placement{}, blob.TTL{}, 0, 1<<20); !errors.Is(err, ErrNoSpace) {
		t.Errorf("an ordinary copy: %v", err)
	}
	if _, err := s.CreateInReserve(8, "", blob.Placement{}, blob.TTL{}, 0, 6<<20); !errors.Is(err, ErrNoSpace) {
		t.Errorf("a copy that is larger than the reserve: %v", err)
	}
	if _, err := s.CreateInReserve(8, "", blob.Placement{}, blob.TTL{}, 0, 1<<20); err != nil {
		t.Error(err)
	}
}
