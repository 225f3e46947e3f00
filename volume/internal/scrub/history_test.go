package scrub

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/blob"
)

// A server that restarts more often than a round takes still reaches every volume.
func TestScrubGoesOnAfterRestarts(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		var first []string
		for range 5 {
			s, _, stop := onShelf(t, disk, 1000) // the first volume is read at once, and the second takes 1000 s
			time.Sleep(5 * time.Minute)
			stop()
			id, _, _ := strings.Cut(s.passes()[0], " ")
			first = append(first, id)
		}
		if want := []string{"1", "2", "3", "1", "2"}; !slices.Equal(first, want) {
			t.Errorf("the starts began with the volumes %v, want %v", first, want)
		}
	})
}

// A restart must not hide known damage for a whole round.
func TestDamagedVolumeComesFirstAfterARestart(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		_, scrub, stop := onShelf(t, disk, 10<<20)
		time.Sleep(time.Hour)
		if err := disk.Corrupt("/d/3.dat", 5000, 1); err != nil {
			t.Fatal(err)
		}
		scrub.Order(3)
		time.Sleep(time.Hour)
		stop()
		s, _, stop := onShelf(t, disk, 10<<20)
		defer stop()
		synctest.Wait()
		if seen := s.passes(); !strings.HasPrefix(seen[0], "3 ") {
			t.Error(seen)
		}
	})
}

func TestRateFollowsTheDeadline(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for name, c := range map[string]struct {
		cfg         Config
		bytes, want int64
	}{
		"a small store":  {Config{BytesPerSecond: 10 << 20, Deadline: month}, 1e9, 10 << 20},
		"twelve disks":   {Config{BytesPerSecond: 10 << 20, Deadline: month}, 240e12, 138_888_888},
		"a given rate":   {Config{BytesPerSecond: 1 << 20}, 240e12, 1 << 20},
		"only on orders": {Config{}, 240e12, 0},
	} {
		if got := c.cfg.rateFor(c.bytes); got != c.want {
			t.Errorf("%s: %d bytes per second, want %d", name, got, c.want)
		}
	}
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		_, scrub, stop := onShelfWith(t, disk, Config{BytesPerSecond: 1, Every: 24 * time.Hour, Deadline: time.Hour})
		defer stop()
		time.Sleep(time.Hour)
		if last := scrub.Status(3).Volumes[0]; last.FinishedAtSecond == 0 {
			t.Errorf("%+v", scrub.Status(0))
		}
	})
}

func FuzzHistory(f *testing.F) {
	f.Add(history{1: {1_800_000_000, true, false}, blob.VolumeID(1 << 31): {1, false, true}}.encode())
	f.Add(history{}.encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, file []byte) {
		read, again := history{}, history{}
		read.merge(file)
		if again.merge(read.encode()); len(read) <= maxEntries && !maps.Equal(read, again) {
			t.Errorf("%v became %v", read, again)
		}
	})
}
