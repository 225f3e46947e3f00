package storage

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// setFree sets how much of a disk is free.
func setFree(t testing.TB, disk *vfs.Mem, freeBytes uint64) {
	t.Helper()
	u, err := disk.Usage("/")
	if err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(u.TotalBytes - u.FreeBytes + freeBytes)
}

// TestCompactIntoTheReserve: a disk that takes no puts, because what is kept free of them is all that is left, gets room
// by a compaction, which may use that.
func TestCompactIntoTheReserve(t *testing.T) {
	disk := vfs.NewMem()
	s, v := createTestVolume(t, disk, Config{MinFreePercent: 20})
	defer closeStore(t, s)
	for key := range blob.Key(20) {
		mustPut(t, v, key+1, payload(uint64(key), 100<<10))
	}
	for key := range blob.Key(17) {
		mustDelete(t, v, key+1)
	}
	setFree(t, disk, 450<<10)
	if !s.CheckSpace() || !errors.Is(v.CheckPut(), ErrNoSpace) {
		t.Fatalf("the disk is not full: %v", v.CheckPut())
	}
	d := s.Directories()[0]
	if d.ShortBytes == 0 || d.FreeSlots != 0 || d.CopyBytes < 300<<10 || d.CopyBytes >= 450<<10 {
		t.Errorf("%+v", d)
	}
	done, err := s.Compact(7, CompactOptions{})
	if err != nil {
		t.Fatal(err)
	}
	// The old log takes its room until the collector closes it, which it does for files of the operating system only.
	disk.SetCapacity(d.Usage.TotalBytes + uint64(done.Before))
	if !s.CheckSpace() || s.Directories()[0].ShortBytes != 0 {
		t.Errorf("still full: %+v", s.Directories()[0])
	}
	mustPut(t, v, 30, payload(30, 1000))
}

// TestCompactSaysWhatItNeeds: a copy that does not fit is refused with the room that it takes, and where.
func TestCompactSaysWhatItNeeds(t *testing.T) {
	disk := vfs.NewMem()
	s, v := createTestVolume(t, disk, Config{})
	defer closeStore(t, s)
	mustPut(t, v, 1, payload(1, 3<<20))
	mustPut(t, v, 2, payload(2, 100))
	mustDelete(t, v, 2)
	setFree(t, disk, 2<<20)
	_, err := s.Compact(7, CompactOptions{})
	var room *NoRoomError
	if !errors.As(err, &room) || room.Dir != testDir || room.NeedBytes < 3<<20 || room.NeedBytes > 4<<20 || room.RoomBytes > 2<<20 {
		t.Errorf("%v: %+v", err, room)
	}
	if !errors.Is(err, ErrNoSpace) || !strings.Contains(err.Error(), testDir+" has 1 MB free, and 4 MB are needed") {
		t.Error(err)
	}
}

// TestCompactGivesWay: others fill the disk while a copy is made. It is given up while there is room left for deletes,
// and gives its own back.
func TestCompactGivesWay(t *testing.T) {
	disk := vfs.NewMem()
	s, v := createTestVolume(t, disk, Config{MinFreePercent: 10})
	defer closeStore(t, s)
	for key := range blob.Key(8) {
		mustPut(t, v, key+1, payload(uint64(key), 1<<20))
	}
	mustDelete(t, v, 1)
	setFree(t, disk, 12<<20)
	copied := 0
	_, err := s.Compact(7, CompactOptions{Pace: func(n int) error {
		if copied += n; copied < 5<<20 {
			return nil
		}
		if s.CheckSpace() { // what the copy has taken so far comes back in any case
			t.Error("the copy turns volumes read-only")
		}
		setFree(t, disk, 1<<20)
		if _, err := v.Delete(2, testCookie); err != nil && !errors.Is(err, ErrNotFound) {
			t.Errorf("a delete: %v", err)
		}
		return nil
	}})
	if room := new(NoRoomError); !errors.As(err, &room) {
		t.Error(err)
	}
	wantNoLeftovers(t, disk)
	if u, err := disk.Usage(testDir); err != nil || u.FreeBytes < 4<<20 {
		t.Errorf("%+v, %v", u, err)
	}
	wantData(t, v, 3, payload(2, 1<<20))
}

// TestCompactOnADiskThatFills has others take the last byte at each operation of a compaction: nothing is lost, and when
// there is room again all works as before, without a restart.
func TestCompactOnADiskThatFills(t *testing.T) {
	for n := 1; ; n++ {
		disk := vfs.NewMem()
		s, v := createTestVolume(t, disk, Config{})
		want := fillForCompaction(t, v)
		waitIdle(v)
		from := disk.OpCount() + n
		disk.SetFault(func(op vfs.Op) error {
			if op.Index >= from && (op.Kind == vfs.OpWrite || op.Kind == vfs.OpCreate) {
				return syscall.ENOSPC
			}
			return nil
		})
		_, err := s.Compact(7, CompactOptions{})
		met := disk.OpCount() >= from
		if v.ReadOnly() != 0 {
			t.Errorf("operation %d: read-only: %s", n, v.ReadOnly())
		}
		wantAll(t, v, want)
		disk.SetFault(nil)
		mustPut(t, v, 999, payload(999, 700))
		mustDelete(t, v, 999)
		if _, again := s.Compact(7, CompactOptions{}); again != nil {
			t.Errorf("operation %d (%v): once more: %v", n, err, again)
		}
		wantAll(t, v, want)
		wantNoLeftovers(t, disk)
		closeStore(t, s)
		s, v = openTestVolume(t, disk, Config{})
		wantAll(t, v, want)
		closeStore(t, s)
		if !met || t.Failed() {
			if err != nil {
				t.Errorf("operation %d: %v", n, err)
			}
			return
		}
	}
}

func TestDiskIsNotFullWhileTheOldLogGoes(t *testing.T) {
	disk, now := vfs.NewMem(), time.Unix(1e9, 0)
	s, v := createTestVolume(t, disk, Config{MinFreeBytes: 1 << 20, Now: func() time.Time { return now }})
	defer closeStore(t, s)
	for key := range blob.Key(6) {
		mustPut(t, v, key+1, payload(uint64(key), 100<<10))
	}
	mustDelete(t, v, 1)
	setFree(t, disk, 1200<<10)
	if _, err := s.Compact(7, CompactOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		passes            time.Duration
		freeKiB, spareKiB uint64
	}{{0, 690, 166}, {0, 1300, 276}, {time.Second, 690, 0}} {
		now = now.Add(c.passes)
		setFree(t, disk, c.freeKiB<<10)
		if d := s.Directories()[0]; d.SpareBytes>>10 != c.spareKiB || (d.ShortBytes > 0) != (c.spareKiB == 0) {
			t.Errorf("%+v: %+v", c, d)
		}
	}
}
