package raftstore

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestCandidateForgetsALeaderThatIsGone(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		gone := ns.leader(t)
		rest := ns.without(gone)
		n := rest[0]
		gone.network.isolate(gone.id, true)
		rest[1].stop()
		// A candidate that was told to stand ignores heartbeats but for the name of the leader: the same state, without the race.
		await(t, "a candidate that has a leader", func() bool {
			order := &raft.TimeoutNowRequest{RPCHeader: headerOf(gone.id)}
			if n.transport.TimeoutNow(raft.ServerID(n.id), raft.ServerAddress(n.id), order, &raft.TimeoutNowResponse{}) != nil {
				return false
			}
			n.timer.followAgain(gone.id, n.Term())
			_, led := n.Leader()
			return led && n.raft.State() == raft.Candidate
		})
		await(t, "it to forget that leader", func() bool { _, led := n.Leader(); return !led })
	})
}
