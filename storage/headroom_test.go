package storage

import (
	"errors"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

func TestFullVolumeDecidesEachChangeOfABatch(t *testing.T) {
	s, v := createTestVolume(t, vfs.NewMem(), Config{})
	defer closeStore(t, s)
	commitBlobs(t, v, 1, 2)
	must(t, s.SetSizeLimit(8))
	rows := []struct {
		key           blob.Key
		cookie        blob.Cookie
		remove, begun bool
		want          error
	}{
		{key: 1}, {key: 1, cookie: 1, want: ErrCookie}, {key: 3, want: ErrFull}, {key: 4, begun: true}, {key: 4},
		{key: 2, remove: true}, {key: 2, want: ErrFull},
	}
	var batch []*Change
	for _, row := range rows {
		c := &Change{Begun: row.begun}
		if batch = append(batch, c); row.remove {
			v.PrepareDelete(c, row.key, testCookie)
		} else {
			must(t, v.PreparePut(c, &Needle{Key: row.key, Cookie: testCookie + row.cookie, Data: []byte("new")}))
		}
	}
	must(t, v.log.Append(batch, nil))
	v.log.Publish(v.log.End())
	for i, row := range rows {
		if !errors.Is(batch[i].Err, row.want) {
			t.Errorf("%+v: %v", row, batch[i].Err)
		}
	}
	wantData(t, v, 1, []byte("new"))
}

func TestReplacementsLeaveSpaceForTheVacuum(t *testing.T) {
	const diskBytes, blobBytes = 16 << 20, 64 << 10
	disk, clock := vfs.NewMem(), newFakeClock()
	disk.SetCapacity(diskBytes)
	s, err := OpenStore(disk, []Directory{{Path: testDir}}, Config{ReserveForCompaction: true, Now: clock.Now})
	must(t, err)
	defer closeStore(t, s)
	v, err := s.Create(7, "", blob.Placement{}, blob.TTL{})
	must(t, err)
	s.CheckSpace()
	for key := blob.Key(1); v.ReadOnly() == 0; key++ {
		mustPut(t, v, key, payload(1, blobBytes))
	}
	clock.advance(2 * fullGrace)
	if v.WasOpen(0) || !v.WasOpen(2*fullGrace) {
		t.Error("the volume does not know when it filled")
	}
	grown := blob.Key(0)
	for ; err == nil; grown++ {
		err = v.Put(&Needle{Key: 1 + grown, Cookie: testCookie, Data: payload(2, 2*blobBytes)})
	}
	if !errors.Is(err, ErrNoHeadroom) || grown != 10 { // from a sixteenth of the disk to a tenth
		t.Fatalf("larger replacement number %d: %v", grown, err)
	}
	for err = nil; err == nil; {
		err = v.Put(&Needle{Key: 1, Cookie: testCookie, Data: payload(3, 2*blobBytes)})
	}
	if !errors.Is(err, ErrNoSpace) {
		t.Fatalf("replacements of the same size end with %v", err)
	}
	mustDelete(t, v, 2)
	must(t, v.Compactable())
}

func TestNeedsHeadroom(t *testing.T) {
	s, v := createTestVolume(t, vfs.NewMem(), Config{})
	defer closeStore(t, s)
	defer v.stats.length.Store(v.SizeBytes())
	for _, row := range []struct {
		limitMB, sizeMB, garbageMB int64
		want                       bool
	}{
		{30000, 30001, 8000, false}, {30000, 31200, 1200, false}, {30000, 31300, 1300, true}, {30000, 31300, 100, false},
		{32000, 32001, 8000, false}, {32000, 32300, 300, true}, {30000, 32768, 1, false}, {30000, 32768, 64, true}, {1000, 2000, 1000, false},
	} {
		must(t, s.SetSizeLimit(row.limitMB<<20))
		v.stats.length.Store(row.sizeMB << 20)
		v.content.Load().deletedBytes.Store(uint64(row.garbageMB) << 20)
		if v.NeedsHeadroom() != row.want {
			t.Errorf("%+v", row)
		}
	}
}

func TestFullVolumeGetsNoGraceFromANewLog(t *testing.T) {
	s, v := createTestVolume(t, vfs.NewMem(), Config{Now: newFakeClock().Now})
	defer closeStore(t, s)
	commitBlobs(t, v, 1, 2)
	mustDelete(t, v, 2)
	must(t, s.SetSizeLimit(16))
	_, err := v.Compact(CompactOptions{})
	must(t, err)
	if err := v.Put(&Needle{Key: 3, Cookie: testCookie}); !errors.Is(err, ErrFull) {
		t.Errorf("a new key just after a vacuum: %v", err)
	}
}

func TestFullCodedVolumeTakesNewKeysWithinItsHeadroom(t *testing.T) {
	const diskBytes, blobBytes = 16 << 20, 64 << 10
	disk, clock := vfs.NewMem(), newFakeClock()
	disk.SetCapacity(diskBytes)
	s, err := OpenStore(disk, []Directory{{Path: testDir}}, Config{ReserveForCompaction: true, Now: clock.Now})
	must(t, err)
	defer closeStore(t, s)
	v, err := s.Create(7, "", blob.Placement{}, blob.TTL{})
	must(t, err)
	s.CheckSpace()
	must(t, s.SetSizeLimit(blobBytes))
	mustPut(t, v, 1, payload(1, blobBytes))
	v.readOnly.shardedBytes.Store(v.SizeBytes())
	clock.advance(2 * fullGrace)

	mustDelete(t, v, 1)
	key := blob.Key(1) // the deleted key, and then new keys, also after the part outside the shards has reached the size limit
	for ; err == nil; key++ {
		must(t, v.CheckPutOf(key, false))
		err = v.Put(&Needle{Key: key, Cookie: testCookie, Data: payload(2, blobBytes)})
		clock.advance(2 * fullGrace)
	}
	if stored := key - 2; !errors.Is(err, ErrNoHeadroom) || stored != diskBytes/10/blobBytes {
		t.Fatalf("after %d blobs: %v", stored, err)
	}
	mustDelete(t, v, 2)
	must(t, v.Compactable())
}
