package raftstore

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// One that is started by mistake beside a cluster of one, and stopped again, does no harm. With a third all vote.
func TestSecondServerDoesNotVote(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		peers := ns[0].peers
		first, second, third := ns[0], ns[1], ns[2]
		first.peers, second.peers, third.peers = nil, peers[:2], peers
		first.start()
		ns[:1].propose(t, "alone")
		second.start()
		ns[:2].agree(t, []string{"alone"})
		ns[:2].voters(t, []string{first.id})
		if m := second.Members(); len(m) != 2 || m[1].Voter || m[1].ID != second.id {
			t.Errorf("the second server knows the members %+v", m)
		}
		second.stop()
		await(t, "the first to miss the second", func() bool { return !first.Members()[1].MissingSince.IsZero() })
		ns[:1].propose(t, "still here")
		if !first.IsLeader() || first.log.count("no leader") > 0 {
			t.Error("the first server lost its leadership with the second")
		}

		// The third does not vote either while the second is away.
		third.start()
		nodes{first, third}.agree(t, []string{"alone", "still here"})
		rounds(t, first, 3)
		nodes{first, third}.voters(t, []string{first.id})
		second.start()
		ns.voters(t, ns.ids())
		first.stop()
		ns[1:].propose(t, "two of three")
	})
}

// rounds waits for a few rounds of attendance to begin.
func rounds(t *testing.T, n *node, count int) {
	t.Helper()
	for range count {
		n.attendance.callAgain()
		await(t, "a round", func() bool { return len(n.attendance.due) == 0 })
	}
}

// The way down ends with one voter, too: any of the others may be lost then.
func TestRemovalLeavesAnOddNumberOfVoters(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		leader := ns.leader(t)
		gone, left := ns.without(leader)[0], ns.without(leader)[1]
		gone.stop() // first: one that has just been started asks to be a member until it is one
		if err := leader.RemoveServer(t.Context(), gone.id); err != nil {
			t.Fatal(err)
		}
		rest := nodes{leader, left}
		rest.members(t, rest.ids())
		rest.voters(t, []string{leader.id})

		// Leadership can be handed to the one that does not vote, and the other one follows then.
		if err := leader.TransferLeadership(t.Context(), "127.0.0.1:1"); !errors.Is(err, ErrConfig) {
			t.Errorf("transfer to a stranger: %v", err)
		}
		if err := leader.TransferLeadership(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		await(t, "the heir to lead", left.IsLeader)
		rest.voters(t, []string{left.id})
		leader.stop()
		nodes{left}.propose(t, "alone")
	})
}

// Of four members those vote that answer, so that one more may fail, whichever of them was the first to be missing.
func TestMissingOfFourIsReplaced(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 4, func(t *testing.T, ns nodes) {
		ns.start()
		leader := ns.leader(t)
		ns.members(t, ns.ids())
		gone := ns.without(leader)[1]
		gone.stop()
		rest := ns.without(gone)
		rest.voters(t, rest.ids())
		last := rest.without(rest.leader(t))[0]
		last.stop()
		rest.without(last).propose(t, "two of four")
	})
}

// Masters that advertise names and addresses in a mixture find each other, whatever their lists look like.
func TestMixtureOfNamesAndAddresses(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ name, advertised, typed string }{
		{"as advertised", "nan", "nan"}, {"the other way round", "nan", "ana"}, {"names only", "nan", "nnn"},
		{"addresses only", "aan", "aaa"}, {"two", "na", "nn"}, {"two of each", "nnaa", "nana"},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			ns := newNodes(t, len(row.typed))
			spell := func(n *node, how byte) string {
				if how == 'n' {
					return strings.Replace(n.id, "127.0.0.1", "localhost", 1)
				}
				return n.id
			}
			var peers []string
			for i, n := range ns {
				peers = append(peers, spell(n, row.typed[i]))
			}
			for i, n := range ns {
				n.id, n.peers = spell(n, row.advertised[i]), peers
			}
			ns.start()
			ns.leader(t)
			ns.propose(t, "a")
			ns.agree(t, []string{"a"})
			ns.members(t, ns.ids())
		})
	}
}

// While a majority is missing the log says once who, again when others are, and when it is over.
func TestMissingMajorityIsToldOnce(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		ns.leader(t)
		ns.propose(t, "a")
		ns.agree(t, []string{"a"})
		left := ns[0]
		ns[1].stop()
		ns[2].stop()
		await(t, "word of who is missing", func() bool { return left.log.count("too many of the masters that vote are missing") > 0 })
		elections := left.log.count("entering candidate state")
		before := left.log.warnings()
		await(t, "lost elections", func() bool { return left.log.count("entering candidate state") > elections+5 })
		if more := left.log.warnings() - before; more > 0 {
			t.Errorf("%d more warnings while nothing changes", more)
		}
		if left.log.count(ns[1].id) == 0 || left.log.count(ns[2].id) == 0 {
			t.Error("the missing are not named")
		}
		ns[1].start()
		await(t, "word that it is over", func() bool { return left.log.count("have a leader again") == 1 })
		if n := left.log.count("too many of the masters that vote are missing"); n != 1 {
			t.Errorf("told %d times", n)
		}
	})
}

func TestLongAbsenceIsTold(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		for _, n := range ns {
			n.adapt = func(c *Config) { c.LongAbsence = time.Millisecond }
		}
		ns.start()
		leader := ns.leader(t)
		gone := ns.without(leader)[0]
		gone.stop()
		const missing = "a master that votes has been missing for a long time"
		await(t, "word of the missing one", func() bool { return leader.log.count(missing) > 0 })
		rounds(t, leader, 3)
		if leader.log.count(missing) != 1 || leader.log.count("master="+gone.id+" reason=") != 1 {
			t.Error("it is not named, or more than once")
		}
		gone.start()
		await(t, "word that it is back", func() bool { return leader.log.count("is back") == 1 })
	})
}

// A master that lost its directory and is started as one of its own, under its old address, is no member that answers.
func TestStrangerUnderAMembersAddress(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		leader := ns.leader(t)
		lost := ns.without(leader)[0]
		ns.propose(t, "a")
		lost.stop()
		lost.wipe()
		peers := lost.peers
		lost.peers = nil
		lost.start()
		await(t, "the leader to see a stranger", func() bool {
			for _, m := range leader.Members() {
				if m.ID == lost.id {
					return m.Reason == ReasonStranger
				}
			}
			return false
		})
		ns.without(lost).propose(t, "b")
		lost.stop()
		lost.wipe()
		lost.peers = peers
		lost.start()
		ns.agree(t, []string{"a", "b"})
		ns.voters(t, ns.ids())
	})
}
