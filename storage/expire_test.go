package storage

import (
	"errors"
	"sync"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// TestExpiredBytes: a scrub tells what a vacuum would take out for its age.
func TestExpiredBytes(t *testing.T) {
	clock := newFakeClock()
	s, v := createTestVolume(t, vfs.NewMem(), Config{Now: clock.Now})
	defer closeStore(t, s)
	deleted := func(atLeast uint64) {
		t.Helper()
		if got := v.Status().DeletedBytes; got < atLeast || got > atLeast+100 {
			t.Errorf("%d bytes are deleted, not about %d", got, atLeast)
		}
	}
	brief := blob.TTL{Count: 1, Unit: blob.TTLMinute}
	for key := range blob.Key(10) {
		n := &Needle{Key: key + 1, Cookie: testCookie, Data: make([]byte, 1000)}
		if key == 3 || key == 7 {
			n.TTL = brief
		}
		if err := v.Put(n); err != nil {
			t.Fatal(err)
		}
	}
	scrubbed(t, v, nil)
	deleted(0)
	clock.advance(2 * time.Minute)
	deleted(0) // nobody has looked
	scrubbed(t, v, nil)
	deleted(2000)
	if _, err := v.Compact(CompactOptions{AsOf: clock.Now()}); err != nil {
		t.Fatal(err)
	}
	deleted(0)
	scrubbed(t, v, nil)
	deleted(0)
	if n := v.Status().Live; n != 8 {
		t.Errorf("%d blobs are left", n)
	}
}

func TestVolumeIsOver(t *testing.T) {
	disk, clock := vfs.NewMem(), newFakeClock()
	s := openTestStore(t, disk, Config{Now: clock.Now})
	defer closeStore(t, s)
	v, err := s.Create(7, "", blob.Placement{}, blob.TTL{Count: 1, Unit: blob.TTLMinute})
	if err != nil {
		t.Fatal(err)
	}
	mustPut(t, v, 1, []byte("first"))
	first := v.Status().ModifiedAt
	clock.advance(30 * time.Second)
	mustPut(t, v, 2, []byte("second"))
	last := v.Status().ModifiedAt
	alive := func(at time.Time) {
		t.Helper()
		if err := v.Expire(at); !errors.Is(err, ErrAlive) || v.ReadOnly() != 0 {
			t.Errorf("%v, %v", err, v.ReadOnly())
		}
	}
	clock.advance(40 * time.Second)
	wantData(t, v, 1, nil)
	wantData(t, v, 2, []byte("second"))
	alive(first) // it was written to since
	alive(last)  // too early
	mustPut(t, v, 3, []byte("third"))
	clock.advance(61 * time.Second)
	alive(last)
	if err := v.Expire(v.Status().ModifiedAt); err != nil || v.ReadOnly() != CauseExpired {
		t.Errorf("%v, %v", err, v.ReadOnly())
	}
	if err := v.Put(&Needle{Key: 4, Cookie: testCookie, Data: []byte("late")}); !errors.Is(err, ErrReadOnly) {
		t.Errorf("a put into a volume that is over: %v", err)
	}
	if err := v.Expire(v.Status().ModifiedAt); err != nil {
		t.Errorf("asked again: %v", err)
	}
	eternal, err := s.Create(8, "", blob.Placement{}, blob.TTL{})
	if err != nil {
		t.Fatal(err)
	}
	if err := eternal.Expire(time.Unix(0, 0)); !errors.Is(err, ErrAlive) {
		t.Error(err)
	}
}

const year = 365 * 24 * time.Hour

var ttlOfAYear = blob.TTL{Count: 1, Unit: blob.TTLYear}

func TestAWriteIn1970ExpiresNoVolume(t *testing.T) {
	clock := newFakeClock()
	s := openTestStore(t, vfs.NewMem(), Config{Now: clock.Now})
	defer closeStore(t, s)
	v, err := s.Create(7, "", blob.Placement{}, ttlOfAYear)
	if err != nil {
		t.Fatal(err)
	}
	mustPut(t, v, 1, []byte("alive"))
	written, jump := v.Status().ModifiedAt, clock.Now().Sub(time.Unix(100, 0))
	clock.advance(-jump)
	mustPut(t, v, 2, []byte("of 1970"))
	clock.advance(jump)
	if last := v.Status().ModifiedAt; !last.Equal(written) || !errors.Is(v.Expire(last), ErrAlive) {
		t.Errorf("the last write was at %v, want %v. The volume is %v", last, written, v.ReadOnly())
	}
	wantData(t, v, 2, []byte("of 1970"))
}

func TestAVacuumThatRanAheadLosesNoLaterBlob(t *testing.T) {
	// A blob that is written before the vacuum has ended has an early time, like all blobs that release 0.6.0 has written after the vacuum.
	for _, during := range []bool{false, true} {
		clock := newFakeClock()
		s, v := createTestVolume(t, vfs.NewMem(), Config{Now: clock.Now})
		mustPut(t, v, 1, []byte("eternal"))
		put := sync.OnceValue(func() error {
			return v.Put(&Needle{Key: 2, Cookie: testCookie, Data: []byte("alive"), TTL: ttlOfAYear})
		})
		ahead := CompactOptions{AsOf: clock.Now().Add(10 * year)}
		if during {
			ahead.Pace = func(int) error { return put() }
		}
		if _, err := v.Compact(ahead); err != nil || put() != nil {
			t.Fatal(err, put())
		}
		if _, err := v.Compact(CompactOptions{AsOf: clock.Now()}); (err != nil) != during {
			t.Errorf("during: %v; the next vacuum: %v", during, err)
		}
		wantData(t, v, 2, []byte("alive"))
		clock.advance(2 * year)
		if _, err := v.Compact(CompactOptions{AsOf: clock.Now()}); err != nil || v.Origin().AsOf != ahead.AsOf.UnixNano() {
			t.Errorf("during: %v; two years later: %v, %+v", during, err, v.Origin())
		}
		closeStore(t, s)
	}
}

func TestVolumeDoesNotExpireBeforeAWriteOfUnknownTime(t *testing.T) {
	disk, clock := vfs.NewMem(), newFakeClock()
	s := openTestStore(t, disk, Config{Now: clock.Now})
	v, err := s.Create(7, "", blob.Placement{}, ttlOfAYear)
	must(t, err)
	commitBlobs(t, v, 1)
	first := v.Status().ModifiedAt
	clock.advance(2 * year)
	appendBlob(t, v, 2)
	if err := v.Log().Expire(first); !errors.Is(err, ErrAlive) {
		t.Fatalf("with a write in flight: %v", err)
	}
	v.Log().Publish(v.Log().End())
	commitBlobs(t, v, 3)
	last, _ := v.OffsetOf(3)
	must(t, errors.Join(s.Close(), disk.Corrupt(testBase+".dat", last+50, 1)))
	s, v = openTestVolume(t, disk, Config{Now: clock.Now})
	defer s.Close()
	if err := v.Log().Expire(first); !errors.Is(err, ErrAlive) {
		t.Errorf("with a damaged last record: %v", err)
	}
	wantData(t, v, 2, payload(2, 100))
}
