//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"

	"weed/client"
	"weed/internal/test/testcluster"
)

// awaitScheme waits until all sets, and at least so many coded volumes, have a scheme.
func (s *stripedStore) awaitScheme(scheme string, coded int) {
	s.t.Helper()
	testcluster.WaitFor(s.t, "all has the scheme "+scheme, func() error {
		status, err := s.client.Erasure(s.t.Context(), 0)
		volumes := slices.DeleteFunc(slices.Clone(status.Volumes), func(v client.ErasureVolume) bool { return v.Scheme != scheme || len(v.Shards) == 0 })
		if err != nil || len(volumes) < coded || slices.ContainsFunc(status.Sets, func(set client.ErasureSet) bool { return set.Scheme != scheme }) {
			return errors.Join(err, fmt.Errorf("%+v", status))
		}
		return nil
	})
}

func TestStripesDissolveForADrainWhileADiskDies(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 1, 0)
	s.start(s.m, 8, "-survive=2", quickScrubs, "-secretFile="+s.secret)
	s.open()
	s.awaitMargin(s.m, 2)
	s.awaitShell(s.m, "erasure.status", "open 6+2 8/8 2")
	s.awaitShell(s.m, "volume.list", " 6+2 ")
	load, leaving := s.startLoad(), 8
	s.awaitShell(s.m, "disk.drain -dryRun "+s.m.disk(leaving), "of stripes would dissolve", "takes about")
	disks, err := s.client.Disks(t.Context())
	s.must(err)
	numbers, id := map[string]int{}, s.rows()["first"][0].FID.Volume
	for _, d := range disks.Disks {
		if numbers[d.Server] = int(d.Dir[len(d.Dir)-1] - '0'); d.Dir == s.m.disk(leaving) && d.Role == "" {
			_, err = s.client.DrainServer(t.Context(), d.Server, false)
			s.must(err)
		}
	}

	// The victim has a data column that has to be computed from ordinary volumes, unless the set is faster than this test.
	victim := 7
	testcluster.WaitFor(t, "a column is an ordinary volume", func() error {
		set, err := s.client.Columns().Relocate(t.Context(), id)
		if set == nil {
			return err
		}
		err = errors.New("none is")
		for _, c := range set.Columns[:set.Data] {
			if c.Ordinary {
				err = nil
			} else if numbers[c.URL] != leaving {
				victim = numbers[c.URL]
			}
		}
		return err
	})
	s.unplug(s.m, victim)
	s.signalDisk(victim, syscall.SIGKILL)
	s.wantStriped("first")
	load.judge()
	s.awaitScheme("4+2", 0) // the load may have left volumes that are too empty for an encoding
	s.awaitShell(s.m, "disk.drain "+s.m.disk(leaving), "is drained")
	s.mountEmpty(s.m, victim)
	s.awaitShell(s.m, "disk.replace "+s.m.disk(victim), "is in service")
	s.awaitMargin(s.m, 2)
	s.awaitRepair()
	load.judge()
}

func TestStripesDissolveForMoreLossesAndForCopies(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 1, 0)
	s.start(s.m, 5, "-survive=1", quickScrubs, "-secretFile="+s.secret)
	s.open()
	s.putStriped("deleted")
	s.awaitShell(s.m, "store.survive -dryRun 2", "of stripes would dissolve")
	s.awaitShell(s.m, "store.survive 2")
	s.await(http.MethodDelete, "/deleted", "")
	s.awaitScheme("3+2", 3)
	s.awaitMargin(s.m, 2)
	s.putStriped("second")

	status, err := s.client.Erasure(t.Context(), 0)
	s.must(err)
	s.awaitShell(s.m, "erasure.set -dryRun -collection="+status.Sets[0].Collection+" copies", "of stripes would dissolve")
	s.awaitShell(s.m, "erasure.set -collection="+status.Sets[0].Collection+" copies")
	s.awaitScheme("", 0)
	s.awaitMargin(s.m, 2)
	s.awaitShell(s.m, "check -deep", "OK: every byte")
	for _, n := range []int{4, 5} {
		s.unplug(s.m, n)
		s.signalDisk(n, syscall.SIGKILL)
	}
	s.wantStriped("first")
	s.wantStriped("second")
}
