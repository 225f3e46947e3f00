package node

import (
	"log/slog"
	"testing"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/master/internal/async"
	"weed/master/state"
)

func nodeOf(cluster clusterid.ID, dir string) *Node {
	n := New(Config{MetaDir: dir}, slog.New(slog.DiscardHandler), async.RealTime{})
	n.Machine.Apply(state.SetClusterID(state.ClusterID(cluster)).Bytes())
	return n
}

func TestKnownSetsAreBoundedAndBelongToTheirCluster(t *testing.T) {
	dir, own := t.TempDir(), clusterid.New()
	open := func(cluster clusterid.ID, sets uint64) *KnownSets {
		k := &nodeOf(cluster, dir).KnownSets
		for id := range sets {
			k.Note(&state.Set{ID: id + 1, First: blob.VolumeID(id + 1), State: state.ReadOnly})
		}
		if err := k.Save(); err != nil {
			t.Fatal(err)
		}
		return k
	}
	open(own, maxRemovedSets+1)
	if k := open(own, 0); k.Has(1) || !k.Has(2) || len(k.All()) != maxRemovedSets {
		t.Errorf("%d sets after a restart", len(k.All()))
	}
	k := open(clusterid.New(), 0)
	if k.Note(&state.Set{ID: 2, State: state.Creating}); k.Has(2) {
		t.Error("an unfinished set, or a set of another cluster, is known")
	}
}
