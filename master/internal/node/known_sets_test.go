package node

import (
	"log/slog"
	"testing"

	"weed/internal/cluster/clusterid"
	"weed/master/state"
)

func TestKnownSetsAreBoundedAndBelongToTheirCluster(t *testing.T) {
	dir, own := t.TempDir(), clusterid.New()
	open := func(cluster clusterid.ID, sets uint64) *KnownSets {
		n := &Node{Cfg: Config{MetaDir: dir}, Log: slog.New(slog.DiscardHandler), Machine: state.New()}
		n.Machine.Apply(state.SetClusterID(state.ClusterID(cluster)).Bytes())
		k := &KnownSets{node: n, has: map[uint64]bool{}}
		for id := range sets {
			k.Note(&state.Set{ID: id + 1, State: state.ReadOnly})
		}
		if err := k.update(); err != nil {
			t.Fatal(err)
		}
		return k
	}
	open(own, maxRemovedSets+1)
	if k := open(own, 0); k.Has(1) || !k.Has(2) || len(k.ids) != maxRemovedSets {
		t.Errorf("%d sets after a restart", len(k.ids))
	}
	k := open(clusterid.New(), 0)
	if k.Note(&state.Set{ID: 2, State: state.Creating}); k.Has(2) {
		t.Error("an unfinished set, or a set of another cluster, is known")
	}
}
