package volume

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/storage"
)

// A server that has heard of a recovered cluster remembers it, and takes neither answers nor orders of the old one.
func TestSupersededMastersAreRefused(t *testing.T) {
	old := clusterid.New()
	recovered := old.Next()
	dir := t.TempDir()
	master := newFakeMaster(t)
	tell := func(id clusterid.ID, lastKey uint64) {
		master.answer(func(wire.Heartbeat) (wire.HeartbeatReply, int) {
			return wire.HeartbeatReply{Leader: master.addr(), Masters: []string{master.addr()}, Cluster: id.String(), LastKey: lastKey}, 200
		})
	}
	again := func() *node {
		return run(t, func(c *Config) {
			c.Dirs, c.Masters, c.Pulse = []storage.Directory{{Path: dir, MaxVolumes: 7}}, []string{master.addr()}, 5*time.Millisecond
		})
	}
	order := func(n *node, id clusterid.ID, volume int) *answer {
		return n.do("POST", fmt.Sprintf("%s?%s=%s", wire.PathVolumeCreate, wire.ClusterParam, id), fmt.Sprintf(`{"id":%d,"replication":"000"}`, volume))
	}
	tell(old, 5)
	n := again()
	_, at := master.await(t, 0, func(b wire.Heartbeat) bool { return b.Cluster == old.String() })
	order(n, old, 1).want(200)
	order(n, clusterid.ID{}, 2).want(200) // an operator's, or of the first release
	tell(recovered, 1000)
	_, at = master.await(t, at, func(b wire.Heartbeat) bool { return b.Cluster == recovered.String() })
	n.stop()

	tell(old, 1<<50)
	n = again()
	beat, at := master.await(t, at+1, func(b wire.Heartbeat) bool { return !b.Leaving && b.Sequence > 3 })
	if beat.Cluster != recovered.String() || beat.Held != 2 {
		t.Errorf("after a restart it reports %+v", beat)
	}
	if n.beat.Registered() || n.beat.LastKey() != 0 {
		t.Error("the answer of a master was heard whose cluster was given up")
	}
	order(n, old, 3).want(409)
	order(n, clusterid.ID{}, 3).want(409)
	n.do("POST", wire.PathVolumeCreate+"?cluster=nonsense", `{"id":3,"replication":"000"}`).want(400)
	order(n, recovered, 3).want(200)
	if _, err := n.node.Client.GiveUpLost(t.Context(), n.addr, 3); err == nil || !strings.Contains(err.Error(), "not erasure-coded") {
		t.Errorf("erasure.giveup does not reach the volume of a recovered cluster: %v", err)
	}
	tell(recovered, 1000)
	master.await(t, at+1, func(b wire.Heartbeat) bool { return !b.Full })
}

// A server remembers the others that the leader has told it of, and tells masters so that do not know them, whichever they are.
func TestFellowsAreRemembered(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	master := newFakeMaster(t)
	first, second := clusterid.New(), clusterid.New()
	tell := func(id clusterid.ID, told *wire.Fellows) {
		master.answer(func(wire.Heartbeat) (wire.HeartbeatReply, int) {
			return wire.HeartbeatReply{Leader: master.addr(), Masters: []string{master.addr()}, Cluster: id.String(), LastKey: 5, Fellows: told}, 200
		})
	}
	again := func() *node {
		return run(t, func(c *Config) {
			c.Dirs, c.Masters, c.Pulse = []storage.Directory{{Path: dir, MaxVolumes: 7}}, []string{master.addr()}, 5*time.Millisecond
		})
	}
	tell(first, &wire.Fellows{Hash: 17, Servers: []string{"a:1", "b:1"}})
	n := again()
	_, at := master.await(t, 0, func(b wire.Heartbeat) bool { return b.Fellows == 17 && b.Memory == nil })
	n.stop()

	tell(second, nil) // a master that does not know the others, or does not say so
	n = again()
	beat, at := master.await(t, at+1, func(b wire.Heartbeat) bool { return !b.Leaving && b.Full })
	if m := beat.Memory; m == nil || m.Cluster != first.String() || !slices.Equal(m.Servers, []string{"a:1", "b:1"}) || m.LastKey != 5 {
		t.Fatalf("%+v", beat.Memory)
	}
	master.await(t, at+1, func(b wire.Heartbeat) bool { return b.Cluster == second.String() && b.Fellows == 17 })
	n.stop()
	again()
	beat, at = master.await(t, at+1, func(b wire.Heartbeat) bool { return b.Cluster == second.String() && !b.Leaving && b.Full })
	if beat.Memory == nil || beat.Memory.Cluster != first.String() {
		t.Fatalf("it has forgotten the first cluster before another leader has told it of its own: %+v", beat.Memory)
	}
	tell(second, &wire.Fellows{Hash: 18})
	master.await(t, at+1, func(b wire.Heartbeat) bool { return b.Fellows == 18 })
}
