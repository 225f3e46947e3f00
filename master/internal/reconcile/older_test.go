package reconcile

import (
	"testing"

	"weed/internal/wire"
	"weed/topology"
)

// Two of three members fail at once. The third has noticed only the first of them, and asks to go on with the second as its primary.
func TestLogOfTheMemberThatAsksCounts(t *testing.T) {
	failed, working := topology.Presence{Heard: true}, topology.Presence{Heard: true, InSync: true, Extent: topology.Extent{Length: 50}}
	for name, c := range map[string]struct {
		by      string
		primary topology.Presence
		want    wire.OwnLog
	}{
		"the primary has failed":       {"follower", failed, wire.OwnLog{Length: 100}},
		"the primary is in sync":       {"follower", working, wire.OwnLog{Length: 50, InSync: true}},
		"the primary knows its own":    {"primary", working, wire.OwnLog{Length: 100}},
		"the one who asks is to leave": {"other", failed, wire.OwnLog{}},
	} {
		next := &wire.VolumeConfig{Primary: "primary", Members: []string{"primary", "follower"}, By: c.by, Log: &wire.OwnLog{Length: 100}}
		if got, known := bestLog(next, c.primary); got != c.want || !known {
			t.Errorf("%s: %+v, %v", name, got, known)
		}
	}
}
