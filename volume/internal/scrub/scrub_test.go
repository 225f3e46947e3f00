package scrub

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/task/pause"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
	"weed/volume/internal/core"
)

// shelf is a Target.
type shelf struct {
	*replica.Set
	busy atomic.Bool // each read waits for 15 hours

	mu   sync.Mutex // guards what follows
	seen []string   // volume and time of each pass
	from time.Time
	away map[blob.VolumeID]bool

	other  []byte // the log of volume 2 on another server; nil while that server is down
	healed []blob.VolumeID
}

func (s *shelf) Extent(id blob.VolumeID) (*replica.Volume, string, int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen = append(s.seen, fmt.Sprintf("%d after %s", id, time.Since(s.from)))
	if s.away[id] {
		return nil, "", 0, core.ErrUnsettled
	}
	v, _ := s.Volume(id)
	return v, core.Generation(v.Origin()), v.SizeBytes(), nil
}

func (s *shelf) passes() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.seen)
}

func (s *shelf) Repair(v *replica.Volume, d storage.Damage, end int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.other == nil {
		return errors.New("there is no other copy")
	}
	_, err := v.Mend(d, end, func(p []byte, offset int64) error {
		copy(p, s.other[offset:])
		return nil
	})
	return err
}

func (s *shelf) Recreate(context.Context, *replica.Volume) error { return errors.ErrUnsupported }

func (s *shelf) SumsOfOthers(context.Context, *replica.Volume) func(int64) []upkeep.Sums { return nil }

func (s *shelf) Turn(ctx context.Context, _ *replica.Volume, _ int) error {
	if s.busy.Load() {
		pause.For(ctx, 15*time.Hour)
	}
	return ctx.Err()
}

func (s *shelf) Healed(v *replica.Volume, _ int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.healed = append(s.healed, v.ID())
}

func openSet(t *testing.T, disk *vfs.Mem) *replica.Set {
	t.Helper()
	store, err := storage.OpenStore(disk, []storage.Directory{{Path: "/d", MaxVolumes: 9}}, storage.Config{})
	if err != nil {
		t.Fatal(err)
	}
	return replica.NewSet(store, replica.Config{})
}

// threeVolumes is a disk with volumes 1 to 3 of about a MB.
func threeVolumes(t *testing.T) *vfs.Mem {
	t.Helper()
	disk := vfs.NewMem()
	store := openSet(t, disk)
	for id := range blob.VolumeID(3) {
		v, err := store.Create(id+1, "", blob.Placement{}, blob.TTL{})
		if err != nil {
			t.Fatal(err)
		}
		for key := range blob.Key(10) {
			if err := v.Put(&storage.Needle{Key: key + 1, Data: bytes.Repeat([]byte{byte(key + 1)}, 100_000)}); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	return disk
}

// onShelf starts a scrubber of a disk's volumes, which stop ends. It is called where the clock only moves when all wait.
func onShelf(t *testing.T, disk *vfs.Mem, rate int64) (s *shelf, scrub *Scrubber, stop func()) {
	t.Helper()
	return onShelfWith(t, disk, Config{BytesPerSecond: rate, Every: 24 * time.Hour})
}

func onShelfWith(t *testing.T, disk *vfs.Mem, cfg Config, away ...blob.VolumeID) (s *shelf, scrub *Scrubber, stop func()) {
	t.Helper()
	store := openSet(t, disk)
	s = &shelf{Set: store, from: time.Now(), away: map[blob.VolumeID]bool{}}
	for _, id := range away {
		s.away[id] = true
	}
	scrub = New(s, cfg, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { scrub.Run(ctx) })
	return s, scrub, func() {
		cancel()
		running.Wait()
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestScrubKeepsToItsRate(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		s, scrub, stop := onShelf(t, disk, 10_000) // the first MB is read at once, each further one takes 100 s
		defer stop()
		for volumes, at := range []time.Duration{0, 90 * time.Second, 190 * time.Second, 290 * time.Second, time.Hour} {
			time.Sleep(at - time.Since(s.from))
			synctest.Wait()
			volumes = min(max(volumes, 1), 3)
			if n := int(scrub.bytes.Load()); n < volumes*1_000_000 || n > volumes*1_010_000 {
				t.Errorf("%d bytes after %v", n, at)
			}
		}
		if status := scrub.Status(0); len(s.passes()) != 3 || len(status.Volumes) != 3 || status.Reading != 0 {
			t.Errorf("%v, %+v", s.passes(), status)
		}
	})
}

func TestScrubComesOnceADay(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		s, scrub, stop := onShelf(t, disk, 10<<20)
		defer stop()
		time.Sleep(23 * time.Hour)
		synctest.Wait()
		if n := len(s.passes()); n != 3 {
			t.Errorf("%d passes in a day, want one of each volume", n)
		}
		time.Sleep(2 * time.Hour)
		synctest.Wait()
		if n := len(s.passes()); n != 6 {
			t.Errorf("%d passes in the second day", n-3)
		}
		scrub.Order(2)
		time.Sleep(time.Minute)
		synctest.Wait()
		if seen := s.passes(); len(seen) != 7 || seen[6] != "2 after 25h0m0s" {
			t.Errorf("%v", seen)
		}
		// A new volume does not wait for the next day, one that is gone is forgotten.
		if _, err := s.Create(8, "", blob.Placement{}, blob.TTL{}); err != nil {
			t.Fatal(err)
		}
		if err := s.Delete(1, ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		status := scrub.Status(0)
		if len(s.passes()) != 8 || len(status.Volumes) != 3 || status.Volumes[2].ID != 8 || status.Volumes[2].FinishedAtSecond == 0 {
			t.Errorf("%v, %+v", s.passes(), status)
		}
	})
}

func TestScrubOnOrderOnly(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		s, scrub, stop := onShelf(t, disk, 0)
		defer stop()
		time.Sleep(72 * time.Hour)
		synctest.Wait()
		if seen := s.passes(); len(seen) > 0 {
			t.Errorf("not ordered: %v", seen)
		}
		scrub.Order(0)
		time.Sleep(time.Minute)
		synctest.Wait()
		if seen := s.passes(); len(seen) != 3 {
			t.Errorf("%v", seen)
		}
	})
}

// A copy that is not in touch with the others is left for later, and one that was ordered says why.
func TestScrubOfACopyThatIsAway(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		s, scrub, stop := onShelf(t, disk, 10<<20)
		defer stop()
		s.mu.Lock()
		s.away[2] = true
		s.mu.Unlock()
		time.Sleep(5 * time.Minute)
		scrub.Order(2)
		synctest.Wait()
		status := scrub.Status(2)
		if len(status.Volumes) != 1 || status.Volumes[0].Pending || status.Volumes[0].Error == "" || status.Volumes[0].FinishedAtSecond != 0 {
			t.Errorf("%+v", status)
		}
		s.mu.Lock()
		s.away[2] = false
		s.mu.Unlock()
		time.Sleep(scrubLook + time.Second)
		synctest.Wait()
		if v := scrub.Status(2).Volumes[0]; v.Error != "" || v.FinishedAtSecond == 0 {
			t.Errorf("%+v", v)
		}
	})
}

// After a power cut, the first pass may find damage before the other copy is back.
func TestFailedRepairIsRepeated(t *testing.T) {
	disk := threeVolumes(t)
	logOf := func() []byte {
		f, err := disk.OpenFile("/d/2.dat", os.O_RDONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		all := make([]byte, 2<<20)
		n, _ := f.ReadAt(all, 0) // the log is shorter
		return all[:n]
	}
	intact := logOf()
	if err := errors.Join(disk.Corrupt("/d/2.dat", 5000, 1), disk.Corrupt("/d/2.dat", 505_000, 1)); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		s, scrub, stop := onShelf(t, disk, 10<<20)
		defer stop()
		time.Sleep(time.Minute)
		synctest.Wait()
		if read := scrub.bytes.Load(); scrub.unrepaired() == 0 || read > 3_030_000 {
			t.Fatalf("%d bytes were read while no repair could succeed: %+v", read, scrub.Status(2))
		}
		s.mu.Lock()
		s.other = intact
		s.mu.Unlock()
		time.Sleep(time.Minute)
		synctest.Wait()
		if scrub.unrepaired() > 0 || !bytes.Equal(logOf(), intact) || !slices.Equal(s.healed, []blob.VolumeID{2}) {
			t.Errorf("%+v, healed: %v", scrub.Status(2), s.healed)
		}
	})
}

// A server that stops does not wait for a slow scrub.
func TestScrubEndsAtOnce(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		s, scrub, stop := onShelf(t, disk, 1)
		synctest.Wait()
		if status := scrub.Status(0); status.Reading != 2 {
			t.Errorf("%+v", status)
		}
		stop()
		if took := time.Since(s.from); took != 0 {
			t.Errorf("it took %v", took)
		}
	})
}
