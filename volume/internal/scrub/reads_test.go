package scrub

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/wire"
)

func damagedVolumes(s *shelf, scrub *Scrubber) int {
	disks := make([]wire.Disk, 1)
	scrub.Describe(disks, s.Volumes())
	return disks[0].Damaged
}

func TestDamageOfAReadOutlastsARestartUntilAPass(t *testing.T) {
	disk := threeVolumes(t)
	synctest.Test(t, func(t *testing.T) {
		s, scrub, stop := onShelf(t, disk, 0)
		v, _ := s.Volume(2)
		scrub.NoteDamaged(v, 3)
		synctest.Wait()
		stop()

		s, scrub, stop = onShelfWith(t, disk, Config{Every: time.Hour}, 2) // volume 2 can't be read yet
		synctest.Wait()
		if got := damagedVolumes(s, scrub); got != 1 {
			t.Errorf("%d damaged volumes after a restart", got)
		}
		stop()

		s, scrub, stop = onShelf(t, disk, 0)
		defer stop()
		if time.Sleep(time.Minute); damagedVolumes(s, scrub) != 0 {
			t.Errorf("the damage remains after the passes %q", s.passes())
		}
	})
}

func TestDamageOfAReadEndsWithItsBlob(t *testing.T) {
	s := &shelf{Set: openSet(t, threeVolumes(t))}
	defer func() { _ = s.Close() }()
	scrub := New(s, Config{}, slog.New(slog.DiscardHandler))
	v, _ := s.Volume(2)
	scrub.NoteDamaged(v, 3)
	if scrub.flawsOf(v); damagedVolumes(s, scrub) != 1 {
		t.Error("the damage is forgotten")
	}
	if _, err := v.Delete(3, 0); err != nil {
		t.Fatal(err)
	}
	if scrub.flawsOf(v); damagedVolumes(s, scrub) != 0 {
		t.Error("a deleted blob counts as damaged")
	}
}
