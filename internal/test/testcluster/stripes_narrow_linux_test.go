//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/test/testcluster"
)

// putInColumns writes an object until it is a stripe with so many fragments, and returns the first volume of its set.
func (s *stripedStore) putInColumns(key string, columns int) (first blob.VolumeID) {
	s.t.Helper()
	testcluster.WaitFor(s.t, fmt.Sprint(key, " has ", columns, " fragments"), func() error {
		fragments := s.putStriped(key)
		if first = fragments[0].FID.Volume; len(fragments) != columns {
			return fmt.Errorf("it has %d", len(fragments))
		}
		return nil
	})
	return first
}

func TestFirstBurstGetsStripes(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 1, 0)
	s.start(s.m, 4, "-survive=1", "-secretFile="+s.secret, "-pulseSeconds=5")
	s.await(http.MethodPut, "", "")
	const objects = 8
	var clients sync.WaitGroup
	for i := range objects {
		clients.Go(func() {
			if err := s3Do(s.m.s3, http.MethodPut, fmt.Sprint(objectBucket, "/", i), noiseFor("", stripeBytes)).Want(http.StatusOK); err != nil {
				t.Error(err)
			}
		})
	}
	clients.Wait()
	rows := s.rows()
	for i := range objects {
		if chunks := rows[fmt.Sprint(i)]; !isStriped(chunks) {
			t.Errorf("object %d has %+v", i, chunks)
		}
	}
}

func TestNarrowSetServesEachOutageOfADisk(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 1, 0)
	s.start(s.m, 4, "-survive=1", quickScrubs, "-secretFile="+s.secret)
	s.open()
	s.putInColumns("wide", 4)
	load := s.startLoad()
	s.signalDisk(4, syscall.SIGSTOP)
	narrow := s.putInColumns("hung", 3)
	s.signalDisk(4, syscall.SIGCONT)
	s.putInColumns("back", 4)
	s.awaitHealth()

	s.unplug(s.m, 4)
	s.signalDisk(4, syscall.SIGKILL)
	if again := s.putInColumns("dead", 3); again != narrow {
		t.Errorf("the outages use the sets of the volumes %d and %d", narrow, again)
	}
	load.awaitWrites()
	s.mountEmpty(s.m, 4)
	s.awaitShell(s.m, "disk.replace "+s.m.disk(4), "is in service")
	s.putInColumns("replaced", 4)
	load.stop()
	s.awaitRepair()

	s.awaitMargin(s.m, 1)
	s.unplug(s.m, 2)
	s.signalDisk(2, syscall.SIGKILL)
	load.judge()
	for _, key := range []string{"wide", "hung", "back", "dead", "replaced"} {
		s.wantStriped(key)
	}
}

// Only the first three machines have a master. So the test chooses the release of the leader.
func TestOlderReleaseHandlesNarrowSets(t *testing.T) {
	t.Parallel()
	s, old := newStripedStore(t, 4, 0), released(t, "0.7.0")
	run := func(program []string, machines ...*machine) {
		for _, m := range machines {
			if m.Process != nil {
				m.Kill()
			}
			m.at.Wrap = program
			s.join(m, "-survive=1", quickScrubs, "-master.repairDelay=2s")
			m.at.Wrap = nil // for the shell
		}
	}
	masters, absent := s.all[:3], s.all[3]
	s.m = masters[0]
	run(nil, s.all...)
	s.open()
	s.putInColumns("wide", 4)
	absent.Kill()
	narrow := s.putInColumns("narrow", 3)

	// A leader of 0.7.0 goes on with the narrow set, and saves it.
	run(old, masters...)
	s.wantStriped("narrow")
	if first := s.putInColumns("older", 3); first != narrow {
		t.Errorf("0.7.0 writes to the set of volume %d, want %d", first, narrow)
	}
	saved := filepath.Join(t.TempDir(), "backup")
	run(nil, absent)
	s.awaitHealth()
	s.wantTool(testcluster.Place{Wrap: old}, 0, "", "backup", "-all", "-to="+saved, "-master="+s.m.at.Addr)
	s.wantTool(testcluster.Place{}, 0, "", "backup", "-verify", "-to="+saved)

	// It rebuilds a column, which then has to stand in for another.
	s.wipe(masters[1])
	run(old, masters[1])
	s.awaitRepair()
	s.awaitWhole(masters[1].at.Addr) // only this machine knows whether its copy of the metadata is back
	masters[2].Kill()
	s.wantStriped("narrow")
	s.wantStriped("older")

	// A gateway and a volume server of 0.7.0 use the narrow set of a newer leader.
	run(nil, masters[:2]...)
	run(old, absent)
	s.m.s3 = absent.s3
	s.putInColumns("mixed", 3)
	s.wantStriped("mixed")
}
