package allocate

import (
	"testing"

	"weed/internal/blob"
	"weed/topology"
)

func TestRegret(t *testing.T) {
	at := func(id blob.VolumeID, server string) *topology.Target {
		return &topology.Target{ID: id, Locations: []*topology.Location{{URL: server}}}
	}
	tried := Attempts{Volumes: []blob.VolumeID{1, 2}, Full: []string{"a:1"}}
	for want, target := range []*topology.Target{at(3, "b:1"), at(3, "a:1"), at(2, "b:1")} {
		if got := tried.penalty(target); got != want {
			t.Errorf("volume %d on %s: %d, want %d", target.ID, target.Locations[0].URL, got, want)
		}
	}
}
