package scrub

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/blob"
)

// A volume that can never be read keeps its age through restarts, although it has never been verified.
func TestUnverifiedDataGrowsOld(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		for day := int64(1); day <= 4; day++ {
			_, scrub, stop := onShelfWith(t, disk, Config{BytesPerSecond: 10 << 20, Every: 24 * time.Hour, Deadline: 3 * 24 * time.Hour}, 2)
			time.Sleep(24 * time.Hour)
			if got := scrub.overall(); got.OldestSeconds != day*86400 || got.Late != (day > 3) {
				t.Errorf("day %d: %+v", day, got)
			}
			stop()
		}
		_, scrub, stop := onShelfWith(t, disk, Config{BytesPerSecond: 10 << 20, Every: 24 * time.Hour, Deadline: 24 * time.Hour})
		defer stop()
		for hour := range 50 { // the pause between two rounds must fit the shortest deadline, too
			time.Sleep(time.Hour + time.Second)
			if got := scrub.overall(); got.Late || got.OldestSeconds > 9*3600 {
				t.Fatalf("hour %d: %+v", hour, got)
			}
		}
	})
}

func TestSlowScrubIsLateBeforeItsDeadline(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		s, scrub, stop := onShelfWith(t, disk, Config{BytesPerSecond: 10 << 20, Every: 2 * time.Minute, Deadline: 30 * time.Hour})
		defer stop()
		time.Sleep(time.Minute)
		if got := scrub.overall(); got.Late || got.DueBytes != 0 {
			t.Errorf("on an idle disk: %+v", got)
		}
		s.busy.Store(true)
		scrub.mu.Lock()
		scrub.recent = throughput{} // as some days later
		scrub.mu.Unlock()
		time.Sleep(20 * time.Hour)
		if got := scrub.overall(); !got.Late || got.OldestSeconds > got.DeadlineSeconds || got.DueBytes < 2e6 {
			t.Errorf("on a busy disk: %+v", got)
		}
	})
}

// A pass that fails once must not cost its volume a whole round. A volume that keeps failing must not hold up the round.
func TestFailedPassKeepsItsPlaceOnce(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		store := openSet(t, disk)
		defer store.Close()
		s := New(&shelf{Set: store}, Config{BytesPerSecond: 1, Every: 24 * time.Hour}, slog.New(slog.DiscardHandler))
		for n, want := range []blob.VolumeID{1, 1, 2} {
			id := s.next()
			if id != want {
				t.Fatalf("pass %d is of volume %d, want %d", n, id, want)
			}
			s.finish(s.stateOf(id), errStuck, nil)
			time.Sleep(time.Hour)
		}
	})
}
