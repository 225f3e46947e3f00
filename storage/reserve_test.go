package storage

import (
	"errors"
	"testing"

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
