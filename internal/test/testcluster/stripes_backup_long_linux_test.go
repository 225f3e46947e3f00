//go:build integration && long

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/internal/cluster/problems"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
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

func TestStripesChaosLosesADiskDuringARestore(t *testing.T) {
	t.Parallel()
	s, _ := startSeparateServers(t, 3, "")
	s.open()
	// The tries before the first set are stored as copies, which the slow restore would send for minutes.
	testcluster.WaitFor(t, "the vacuums have removed those copies", func() error {
		volumes, err := s.client.VolumeList(t.Context())
		for i := range volumes {
			if v := &volumes[i]; v.Column.Set == 0 && v.Size() >= stripeBytes {
				s.awaitShell(s.m, "volume.vacuum")
				return fmt.Errorf("volume %d has %d bytes", v.ID, v.Size())
			}
		}
		return err
	})
	saved := filepath.Join(t.TempDir(), "backup")
	s.wantTool(testcluster.Place{}, 0, "", "backup", "-all", "-to="+saved, "-master="+s.m.at.Addr)

	fresh, _ := startSeparateServers(t, 4, s.secret)
	run := testcluster.Start(t, "restore", "-from="+saved, "-rate=200KB", "-master="+fresh.m.at.Addr, "-secretFile="+s.secret)
	testcluster.WaitFor(t, "a column is on its way", func() error {
		for _, server := range fresh.servers {
			if logs, _ := filepath.Glob(filepath.Join(server.Dir, "*.dat*")); len(logs) > 0 {
				server.Kill()
				return nil
			}
		}
		return errors.New(run.Log())
	})
	if run.Wait() != 0 || !strings.Contains(run.Log(), "sent again") || fresh.countColumns() != 3 {
		t.Fatal(run.Log())
	}
	fresh.wantStriped("first")
}

func TestStripesChaosSavesADissolvingSet(t *testing.T) {
	t.Parallel()
	s, _ := startSeparateServers(t, 3, "")
	s.open()
	load, r := s.startLoad(), &repo.Repo{Target: target.Dir(t.TempDir())}
	load.stop()
	byColumns := map[int]string{} // the time of a point
	testcluster.WaitFor(t, "a point has no column", func() error {
		s.wantTool(testcluster.Place{}, 0, "", "backup", "-all", fmt.Sprint("-to=", r.Target), "-master="+s.m.at.Addr)
		p, err := r.Find(t.Context(), time.Time{})
		if s.must(err); len(byColumns) == 0 {
			s.awaitShell(s.m, "erasure.set -collection= copies")
		}
		columns := len(slices.DeleteFunc(p.Volumes, func(v repo.Volume) bool { return !v.IsColumn() }))
		if byColumns[columns] = p.Time.Format(repo.TimeLayout); columns > 0 {
			return fmt.Errorf("it has %d", columns)
		}
		return nil
	})
	t.Log(byColumns)
	for _, at := range byColumns {
		fresh, _ := startSeparateServers(t, 3, s.secret)
		fresh.wantTool(testcluster.Place{}, 0, "is restored", "restore", fmt.Sprint("-from=", r.Target), "-at="+at, "-master="+fresh.m.at.Addr)
		load.store = fresh.stripedStore
		load.judge()
		fresh.awaitShell(fresh.m, "check -deep", "OK: every byte")
	}
}

func TestStripesChaosRecoversAMachine(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 1, 0)
	s.start(s.m, 4, "-survive=1", quickScrubs, "-secretFile="+s.secret)
	s.open()
	s.awaitMargin(s.m, 1)
	s.m.Term()
	s.must(errors.Join(os.RemoveAll(s.seatFile(s.m, 2, "master")), os.RemoveAll(s.seatFile(s.m, 2, "filer"))))
	s.unplug(s.m, 1)
	s.mountEmpty(s.m, 1)
	must(t, "recover", "-yes", "-disks="+s.m.dir+"/d{1...4}")
	s.m.Restart()
	s.wantStriped("first")
	s.awaitRepair()
	s.awaitMargin(s.m, 1)
}
