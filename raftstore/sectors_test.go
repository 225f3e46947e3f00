package raftstore

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
)

// TestRunningMasterLosesItsPages cuts raft.db, so that its mapping faults as it does at a bad sector.
func TestRunningMasterLosesItsPages(t *testing.T) {
	t.Parallel()
	spoilRunningMasters(t, t.TempDir(), func(path string) error { return os.Truncate(path, 2*int64(os.Getpagesize())) })
}

// spoilRunningMasters damages raft.db of a master in each role. That master has to write the file again, and must lose nothing.
func spoilRunningMasters(t *testing.T, dir string, spoil func(path string) error) {
	for role, count := range map[string]int{"alone": 1, "leader": 3, "follower": 3} {
		t.Run(role, func(t *testing.T) {
			inFakeTime(t, count, func(t *testing.T, ns nodes) {
				for _, n := range ns {
					n.dir = filepath.Join(dir, role, n.id)
				}
				ns.start()
				ns.propose(t, "precious")
				ns.agree(t, []string{"precious"})
				leader := ns.leader(t)
				n := leader
				if role == "follower" {
					n = ns.without(leader)[0]
				}
				synctest.Wait()
				must(t, spoil(filepath.Join(n.dir, logName)))
				_, _ = leader.Propose(t.Context(), []byte("refuse")) // it changes nothing, whatever its outcome
				await(t, "the repair", func() bool { return n.log.count("has written them again") == 1 })
				ns.leader(t)
				ns.propose(t, "later")
				n.stop()
				n.start()
				ns.agree(t, []string{"precious", "later"})
				if slices.ContainsFunc(ns, func(n *node) bool { return len(n.salvage.aside) > 0 }) {
					t.Error("the new file was damaged")
				}
			})
		})
	}
}
