package httpapi

import (
	"testing"

	"weed/internal/wire"
)

func TestCopiesInSync(t *testing.T) {
	copyOf := func(state string, epoch uint64, inSync bool, members ...string) []CopyReport {
		return []CopyReport{{VolumeInfo: wire.VolumeInfo{ID: 7, CopyEpoch: epoch, InSync: inSync}, Epoch: 3, Members: members, State: state, Copies: 2}}
	}
	good, alone := copyOf("writable", 3, true, "other", "own"), copyOf("writable", 3, true, "other")
	elsewhere := copyOf("writable", 3, true, "other", "third")
	for name, c := range map[string]struct {
		servers    map[string][]CopyReport
		all, onOwn bool
	}{
		"in sync":                     {map[string][]CopyReport{"own": good, "other": good}, true, true},
		"catching up":                 {map[string][]CopyReport{"own": copyOf("writable", 3, false, "other", "own"), "other": good}, false, false},
		"in an old epoch":             {map[string][]CopyReport{"own": copyOf("writable", 2, true, "other", "own"), "other": good}, false, false},
		"not added back yet":          {map[string][]CopyReport{"own": copyOf("stray", 2, true, "other"), "other": alone}, false, false},
		"replaced by another copy":    {map[string][]CopyReport{"own": copyOf("stray", 2, true, "other", "third"), "other": elsewhere, "third": elsewhere}, true, true},
		"the other server is down":    {map[string][]CopyReport{"own": good}, false, true},
		"nothing to catch up from":    {map[string][]CopyReport{"own": copyOf("stray", 2, true, "other")}, false, true},
		"this server has lost a copy": {map[string][]CopyReport{"other": alone}, false, true},
	} {
		page := copiesPage{DataCenters: map[string]map[string]map[string][]CopyReport{"dc": {"rack": c.servers}}}
		if all, onOwn := page.check([]string{"own"}, false), page.check([]string{"idle", "own"}, true); (all == nil) != c.all || (onOwn == nil) != c.onOwn {
			t.Errorf("%s: %v, and for its own copies %v", name, all, onOwn)
		}
	}
}
