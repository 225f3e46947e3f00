package raftstore

import (
	"sync/atomic"
	"testing"
)

// seat gives each node a seat, and returns how often each was told that it is retired.
func (ns nodes) seat() map[*node]*atomic.Int32 {
	retired := map[*node]*atomic.Int32{}
	for _, n := range ns {
		count := new(atomic.Int32)
		retired[n] = count
		n.adapt = func(c *Config) { c.Seat = Seat{Name: "seat of " + n.id, Retired: func() { count.Add(1) }} }
	}
	return retired
}

// Without the generations, the old directory and the server that lags elect a leader that lacks an acknowledged command.
func TestDirectoryThatWasLeftBehindNeverVotes(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		retired := ns.seat()
		ns.start()
		leader := ns.leader(t)
		behind, moved := ns.without(leader)[0], ns.without(leader)[1]
		ns.propose(t, "a")
		ns.agree(t, []string{"a"})

		moved.stop()
		oldDir, newDir := moved.dir, t.TempDir()
		moved.dir = newDir
		moved.start()
		await(t, "the new directory to have the log", func() bool { return len(moved.machine.list()) == 1 })
		ns.voters(t, ns.ids())
		behind.stop()
		nodes{leader, moved}.propose(t, "acknowledged by a majority")
		moved.stop()
		leader.stop()

		moved.dir = oldDir
		behind.start()
		moved.start()
		await(t, "lost elections", func() bool {
			return behind.log.count("entering candidate state") >= 4 || behind.IsLeader() || moved.IsLeader()
		})
		if behind.IsLeader() || moved.IsLeader() {
			t.Fatal("a cluster without the acknowledged command elected a leader")
		}
		if retired[moved].Load() == 0 {
			t.Error("the old directory was not told that it is retired")
		}

		moved.stop()
		retired[moved].Store(0)
		moved.dir = newDir
		moved.start()
		nodes{behind, moved}.agree(t, []string{"a", "acknowledged by a majority"})
		for n, count := range retired {
			if count.Load() != 0 {
				t.Errorf("%s is current, and was retired", n.id)
			}
		}
	})
}

// A server that loses its directory must learn the generations again, because it may be the only witness later.
func TestWipedServerLearnsTheGenerations(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		retired := ns.seat()
		ns.start()
		ns.propose(t, "a")
		ns.agree(t, []string{"a"})
		oldDir := ns[0].dir
		for _, n := range ns[:2] {
			n.stop()
			n.dir = t.TempDir()
			n.start()
			ns.agree(t, []string{"a"})
			ns.voters(t, ns.ids())
		}
		for _, n := range ns {
			n.stop()
		}
		ns[0].dir = oldDir
		ns[:2].start()
		await(t, "the old directory to be retired", func() bool { return retired[ns[0]].Load() > 0 })
	})
}
