package raftstore

import (
	"slices"
	"testing"
	"time"

	"weed/internal/test/freeport"
)

func TestMostVotersGetNewAddresses(t *testing.T) {
	t.Parallel()
	for _, moved := range []int{2, 3} {
		for behind := range 3 {
			inFakeTime(t, 3, func(t *testing.T, ns nodes) {
				ns.start()
				ns.propose(t, "early")
				ns.agree(t, []string{"early"})
				ns[behind].stop()
				rest := ns.without(ns[behind])
				rest.leader(t)
				rest.propose(t, "late")
				for _, n := range rest {
					n.stop()
				}
				for _, n := range ns[:moved] {
					n.id = freeport.Addr(t)
				}
				for _, n := range ns {
					n.peers = ns.ids()
				}
				ns[:2].start()
				<-time.After(2 * startTogether)
				if slices.ContainsFunc(ns[:2], func(n *node) bool { return n.IsLeader() || n.log.count("2 of the 3 voters") == 0 }) {
					t.Fatal("two servers do not wait for the third, or do not say so")
				}
				ns[2].start()
				await(t, "a leader", func() bool {
					return slices.ContainsFunc(ns, func(n *node) bool {
						if n.Ready(t.Context()) != nil {
							return false
						}
						if voters, _ := n.Store.voters(); len(voters) == 1 {
							t.Error("it serves with one copy")
						}
						return true
					})
				})
				ns.voters(t, ns.ids())
				ns.members(t, ns.ids())
				ns.propose(t, "after")
				for _, n := range ns {
					n.stop()
				}
				ns[1:].start()
				ns[1:].agree(t, []string{"early", "late", "after"})
			})
		}
	}
}
