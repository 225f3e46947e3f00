package problems

import (
	"testing"

	"weed/internal/wire"
)

func TestNoChmodIsAdvisedForFixedModes(t *testing.T) {
	s := healthyStore()
	s.Servers[0].Disks[0].ReadablePath = "/ntfs1"
	for host, want := range map[string]int{"a": 0, "b": 1} {
		s.Hosts = []wire.HostTrouble{{Host: host, OpenSecret: "/ntfs2/cluster.secret"}}
		if got := modeNotes(&s.Overview); len(got) != want {
			t.Errorf("with fixed modes on %s: %q", host, got)
		}
	}
}
