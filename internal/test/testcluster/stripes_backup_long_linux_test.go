//go:build integration && long

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"weed/internal/cluster/problems"
	"weed/internal/test/testcluster"
)

func TestStripesChaosRestoresAFullStore(t *testing.T) {
	t.Parallel()
	start := func(s *stripedStore, flags ...string) smallMachine {
		s.must(os.MkdirAll(s.m.dir, 0o755))
		for n := 1; n <= 8; n++ {
			s.must(os.Symlink(smallDisk(t, "size=64m"), s.m.disk(n)))
		}
		s.start(s.m, 8, append(flags, "-secretFile="+s.secret, "-volume.max=0", "-master.repairDelay=10m")...)
		return smallMachine{s.diskMachines, s.m, 8}
	}
	s, fresh, saved := newStripedStore(t, 1, 0), newStripedStore(t, 1, 0), filepath.Join(t.TempDir(), "backup")
	old, objects := start(s, "-survive=2"), 0
	s.open()
	for full := false; !full; objects++ {
		s.await(http.MethodPut, fmt.Sprint("/", objects), noiseFor(fmt.Sprint(objects), stripeBytes))
		space := problems.SpaceOf(new(old.overview()))
		full = space.Disks == 8 && uint64(objects*stripeBytes)*100 > (space.DataBytes+space.UsableBytes)*85
	}
	for _, disk := range []int{7, 8} {
		s.unplug(s.m, disk)
		s.signalDisk(disk, syscall.SIGKILL)
	}
	s.wantTool(testcluster.Place{}, 0, "", "backup", "-all", "-to="+saved, "-master="+s.m.at.Addr)
	columns := s.countColumns()
	s.m.Kill()

	fresh.secret = s.secret
	small := start(fresh)
	fresh.awaitHealth()
	run := small.tool("restore", "-from="+saved, "-rate=10MB")
	testcluster.WaitFor(t, "a column has arrived", func() error {
		if fresh.countColumns() == 0 {
			return errors.New(run.Log())
		}
		return nil
	})
	run.Kill()
	fresh.wantTool(testcluster.Place{}, 0, "is restored", "restore", "-from="+saved, "-master="+fresh.m.at.Addr)
	t.Logf("%d objects had %d columns without two disks, and have %d now", objects, columns, fresh.countColumns())
	fresh.awaitMargin(fresh.m, 2)
	for n := range objects {
		fresh.wantStriped(fmt.Sprint(n))
	}
}
