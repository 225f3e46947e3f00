//go:build integration

package testcluster_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weed/filer/codec"
	"weed/internal/test/loopdisk"
	"weed/internal/test/testcluster"
)

// quickScrubs shortens the deep checks.
const quickScrubs = "-volume.scrubMBps=1000"

func TestStripesOutliveTwoDisks(t *testing.T) {
	t.Parallel()
	loseTwoOfEight(t, 0)
}

// signalDisk signals the volume server and the master of a disk.
func (s *stripedStore) signalDisk(n int, signal syscall.Signal) {
	for _, pid := range childrenWith(s.m.PID(), " "+s.m.disk(n)+"]") {
		_ = syscall.Kill(pid, signal) // the machine may have ended the process
	}
}

// loseTwoOfEight lets two disks hang, and then die.
func loseTwoOfEight(t *testing.T, round uint64) {
	s, website := newStripedStore(t, 1, round), portIn(testcluster.FreeAddr(t))
	s.start(s.m, 8, "-survive=2", quickScrubs, "-secretFile="+s.secret, "-s3.website.port="+website, "-filer.maxMB=4", "-trustedProxies=127.0.0.1")
	s.open()
	specimens := s.putSpecimens(6)
	s.awaitMargin(s.m, 2)
	s.wantSpecimens(specimens)

	load, victims := s.startLoad(), s.random.Perm(8)[:2]
	for _, i := range victims {
		if len(childrenWith(s.m.PID(), " "+s.m.disk(i+1)+"]")) == 0 {
			t.Fatalf("disk %d has no process", i+1)
		}
		s.signalDisk(i+1, syscall.SIGSTOP)
	}
	if round%2 == 0 { // otherwise the disks die without warning
		s.wantSpecimens(specimens)
		load.awaitWrites()
	}
	for _, i := range victims {
		s.unplug(s.m, i+1)
		s.signalDisk(i+1, syscall.SIGKILL)
	}
	load.awaitWrites()
	load.judge()
	s.wantSpecimens(specimens)
	s.wantAtEveryDoor("first", website)
	s.wantMirrored()

	during := s.startLoad()
	for _, i := range victims {
		s.mountEmpty(s.m, i+1)
		s.awaitShell(s.m, "disk.replace "+s.m.disk(i+1), "is in service")
	}
	s.awaitMargin(s.m, 2)
	s.putStriped("replaced")
	during.awaitWrites()
	during.judge()
	s.awaitRepair()
	load.judge()
	s.wantSpecimens(specimens)
}

func TestStripesOutliveAMachine(t *testing.T) {
	t.Parallel()
	loseOneOfThree(t, 0)
}

func loseOneOfThree(t *testing.T, round uint64) {
	s := newStripedStore(t, 3, round)
	var victim *machine
	for _, i := range s.random.Perm(3) {
		s.join(s.all[i], "-survive=1", quickScrubs, "-master.repairDelay=2s")
		if s.all[i] != s.m {
			victim = s.all[i]
		}
	}
	s.open()
	load := s.startLoad()
	s.wipe(victim)
	s.wantStriped("first")
	load.awaitWrites()
	s.awaitFailure("check", "DEGRADED", "Reads compute the data")
	s.awaitShell(s.m, "disk.giveup -yes", "nothing to give up")
	victim.Restart()
	s.awaitHealth()
	load.judge()
	s.awaitRepair()

	// The rebuilt columns have to stand in for another machine.
	s.awaitHealth()
	s.m.Kill()
	s.m = victim
	load.judge()
	s.wantOlderGatewayRefused()
}

func (s *stripedStore) wantOlderGatewayRefused() {
	s.t.Helper()
	older := testcluster.StartAt(s.t, testcluster.Place{Wrap: released(s.t, "0.6.0")}, "s3", "-ip=127.0.0.1", "-port="+portIn(testcluster.FreeAddr(s.t)),
		"-master="+s.peers(), "-peers="+s.peers(), "-secretFile="+s.secret, "-config="+s.identities)
	defer older.Kill()
	testcluster.WaitFor(s.t, "a gateway of 0.6.0 is refused", func() error {
		if log := older.Log(); !strings.Contains(log, "weed 0.6.0 and older can't use") {
			return errors.New(log)
		}
		return nil
	})
}

func TestStripesOutliveAPowerCutAndABadSector(t *testing.T) {
	t.Parallel()
	if loopdisk.InPrivateMounts(t) {
		cutPowerAndBreakASector(t, 0)
	}
}

func cutPowerAndBreakASector(t *testing.T, round uint64) {
	s := newStripedStore(t, 1, round)
	s.must(os.MkdirAll(s.m.dir, 0o755))
	disks := []*loopdisk.Disk{loopdisk.NewWithSectors(t, s.m.disk(1), "2G")}
	for n := 2; n <= 5; n++ {
		disks = append(disks, loopdisk.New(t, s.m.disk(n), "2G"))
	}
	s.start(s.m, len(disks), "-survive=2", quickScrubs, "-secretFile="+s.secret)
	s.open()
	load := s.startLoad()
	var repairs []func()
	for _, d := range disks {
		repairs = append(repairs, d.Fail())
	}
	s.m.Kill()
	for _, repair := range repairs {
		repair()
	}
	s.m.Restart()
	load.awaitWrites()
	load.judge()
	s.awaitRepair()
	s.awaitMargin(s.m, 2)

	fragments := s.putStriped("hit")
	load = s.startLoad()
	s.must(disks[0].Break(s.sectorOf(fragments, disks[0].Dir)))
	dead := disks[1+s.random.IntN(len(disks)-1)]
	dead.Fail()
	if round%2 == 1 { // otherwise the rebuild is the first to meet the sector
		s.wantStriped("hit")
	}
	load.awaitWrites()
	load.judge()
	s.awaitShell(s.m, "disk.list", "failed")
	dead.Swap()
	s.awaitShell(s.m, "disk.replace "+dead.Dir, "is in service")
	s.awaitRepair()
	s.wantStriped("hit")
	load.judge()
}

// sectorOf returns a sector in the middle of the fragment that is on a disk.
func (s *stripedStore) sectorOf(fragments []codec.Chunk, dir string) loopdisk.BadSector {
	s.t.Helper()
	for _, c := range fragments {
		path := filepath.Join(dir, fmt.Sprint(c.FID.Volume, ".dat"))
		if log, err := os.ReadFile(path); err == nil {
			data, err := s.readFragment(c)
			s.must(err)
			return loopdisk.BadSector{Path: path, Offset: int64(bytes.LastIndex(log, data) + len(data)/2)}
		}
	}
	s.t.Fatalf("%s has none of %+v", dir, fragments)
	return loopdisk.BadSector{}
}
