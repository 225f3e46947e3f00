package raftstore

import (
	"slices"
	"testing"
	"time"

	"weed/internal/test/freeport"
)

// foundedAlike returns two stopped clusters that were founded at the same addresses. The first has applied "ours", and the second "theirs"
// and "more". The last server of each has joined later.
func foundedAlike(t *testing.T, ours nodes) (_, theirs nodes) {
	t.Helper()
	for _, n := range ours {
		theirs = append(theirs, &node{t: t, network: n.network, id: n.id, peers: n.peers, dir: t.TempDir()})
	}
	run := func(ns nodes, commands ...string) {
		ns[:2].start()
		ns[:2].propose(t, commands...)
		ns[2].start()
		ns.agree(t, commands)
		ns.voters(t, ns.ids())
		ns.stop()
	}
	run(ours, "ours")
	run(theirs, "theirs", "more")
	return ours, theirs
}

func (ns nodes) stop() {
	for _, n := range ns {
		n.stop()
	}
}

func TestMovedServersJoinNoClusterAtTheirFormerAddresses(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ours, theirs := foundedAlike(t, ns)
		for _, n := range ours {
			n.id = freeport.Addr(t)
		}
		for _, n := range ours {
			n.peers = ours.ids()
		}
		theirs.start()
		leader := theirs.leader(t)
		ours.start()
		<-time.After(2 * startTogether)
		for _, n := range ours {
			if n.log.count("stop that cluster until this one has started") == 0 {
				t.Errorf("%s does not say what to do", n.id)
			}
			if added, _ := n.joiner.join(t.Context(), leader.id); added {
				t.Errorf("the other leader has added %s", n.id)
			}
		}
		theirs.members(t, theirs.ids())

		theirs.stop()
		ours.voters(t, ours.ids())
		theirs.start()
		ours.agree(t, []string{"ours"})
		theirs.agree(t, []string{"theirs", "more"})
	})
}

func TestDirectoryOfAnotherClusterAtTheAddressOfAMember(t *testing.T) {
	t.Parallel()
	for swapped := range 3 {
		inFakeTime(t, 3, func(t *testing.T, ns nodes) {
			ours, theirs := foundedAlike(t, ns)
			rest, stranger := ours.without(ours[swapped]), theirs[swapped]
			stranger.start()
			rest[0].start()
			<-time.After(2 * startTogether)
			if rest[0].IsLeader() || stranger.IsLeader() {
				t.Fatal("servers of two clusters have elected a leader")
			}
			rest[1].start()
			rest.propose(t, "later")
			rest.agree(t, []string{"ours", "later"})
			if reason := rest[0].attendance.of(stranger.id).reason; reason != ReasonStranger {
				t.Errorf("the roll call says %q about the stranger", reason)
			}
			rest.stop()
			theirs.without(stranger).start()
			theirs.agree(t, []string{"theirs", "more"})
		})
	}
}

func TestServerThatJoinedUnderAnEarlierReleaseLearnsTheFounders(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		ns.leader(t)
		late := ns[2]
		if err := late.disk.setFounders(nil); err != nil {
			t.Fatal(err)
		}
		late.stop()
		late.start()
		await(t, "the founders on the disk", func() bool {
			stored, _ := late.disk.founders()
			return slices.Contains(stored, ns[0].joiner.incarnation) || slices.Contains(stored, ns[1].joiner.incarnation)
		})
	})
}
