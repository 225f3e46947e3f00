package heartbeat

import (
	"slices"
	"testing"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
)

func TestAliases(t *testing.T) {
	type lines = []clusterid.Line
	for _, c := range []struct {
		name                   string
		oldCluster, oldStore   clusterid.Line
		before                 lines
		nextCluster, nextStore clusterid.Line
		want                   lines
	}{
		{"the first masters", 0, 0, nil, 1, 1, nil},
		{"empty masters take the store over", 1, 1, nil, 2, 1, lines{2}},
		{"and again", 2, 1, lines{2}, 3, 1, lines{2, 3}},
		{"an older release has followed those masters", 2, 0, nil, 2, 1, lines{2}},
		{"the masters have taken an alias for the store", 2, 1, lines{2}, 3, 2, lines{1, 3}},
		{"an empty server changes to another store", 2, 1, lines{2}, 5, 5, nil},
	} {
		f := clusterFile{Pinned: roster.Pinned{Cluster: c.oldCluster.Cluster().String(), Store: c.oldStore}, Aliases: c.before}
		if got := f.aliasesAfter(c.nextCluster, c.nextStore); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
