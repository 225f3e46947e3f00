package plan

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

func newSet(w SetWish, c *Cluster, others []*state.Set) (*state.Set, error) {
	o, err := w.NewSet(c, slices.Values(others), nil, 0)
	return o.Fresh, err
}

func TestSchemeOfANewSet(t *testing.T) {
	for name, c := range map[string]struct {
		disks                 string // each is up, dead, away, full, suspect, being vacuumed, or has never reported
		losses                uint8
		policy, earlier, want string
	}{
		"all is well":           {"uuuuuuuu", 2, "auto", "", "6+2"},
		"seven disks":           {"uuuuuuu", 2, "auto", "", "4+2"},
		"a dead disk":           {"uuuuuuud", 2, "auto", "6+2", "5+2"},
		"two dead disks":        {"uuuuuudd", 2, "auto", "6+2 5+2", "4+2"},
		"one of them is back":   {"uuuuuuud", 2, "auto", "6+2 4+2", "5+2"},
		"both are back":         {"uuuuuuuu", 2, "auto", "6+2 4+2", "6+2"},
		"dead from the start":   {"uuuuuuun", 2, "auto", "", "5+2"},
		"and still dead":        {"uuuuuuun", 2, "auto", "5+2", "5+2"},
		"and replaced":          {"uuuuuuuu", 2, "auto", "5+2", "6+2"},
		"a full disk":           {"uuuuuuuf", 2, "auto", "6+2", "5+2"},
		"a disk hangs":          {"uuuuuuus", 2, "auto", "6+2", "5+2"},
		"a tight store vacuums": {"uuuuuuuv", 2, "auto", "6+2", ""},
		"the sixth is full":     {"uuuuuf", 1, "auto", "4+2", "3+1"},
		"and two may fail":      {"uuuuuf", 2, "auto", "4+2", "3+2"},
		"the sixth is dead":     {"uuuuud", 1, "auto", "4+2", "3+2"},
		"the sixth is away":     {"uuuuua", 1, "auto", "4+2", "3+2"},
		"the sixth hangs":       {"uuuuus", 1, "auto", "4+2", "3+2"},
		"one of four":           {"uuud", 1, "auto", "3+1", "2+1"},
		"one of three":          {"uud", 1, "auto", "2+1", ""},
		"no better than copies": {"uuuudd", 1, "auto", "4+2", ""},
		"the operator's scheme": {"uuuuuuud", 2, "6+2", "6+2", ""},
	} {
		cluster, w := closedSet(len(strings.TrimRight(c.disks, "n"))).Cluster, SetWish{Placement: blob.Placement{Servers: c.losses}}
		cluster.Flag, _ = state.ParsePolicy(c.policy)
		cluster.Depleted = strings.ContainsAny(c.disks, "dn")
		for i, s := range cluster.Servers {
			switch c.disks[i] {
			case 'd':
				s.Presence = place.Gone
			case 'a':
				s.Presence = place.Away
			case 'f':
				s.Free.Spare = -1
			case 's':
				s.Suspect = true
			case 'v':
				s.Free.Spare, cluster.Tight, cluster.Vacuums.Freeing = -1, true, map[string]bool{string(s.Name): true}
			}
		}
		var earlier []*state.Set
		for scheme := range strings.FieldsSeq(c.earlier) {
			p, _ := state.ParsePolicy(scheme)
			earlier = append(earlier, &state.Set{Placement: w.Placement, Scheme: p.Scheme, State: state.ReadOnly, Columns: make([]state.Column, p.Scheme.Shards())})
		}
		if s, err := newSet(w, cluster, earlier); errors.Is(err, ErrNoStripes) || (err != nil) != (c.want == "") || err == nil && s.Scheme.String() != c.want {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}

// openSet is closedSet for a set that takes stripes, and is to survive two losses.
func openSet(servers int) *SetFacts {
	f := closedSet(servers)
	f.Set.State, f.Set.Placement.Servers = state.Writable, 2
	for i := range f.Reports {
		f.Reports[i].Column.Phase = wire.ColumnOpen
	}
	return f
}

func TestNarrowSetIsClosedOnlyForAWiderSet(t *testing.T) {
	wantGuards(t, RecordSet, func() *SetFacts { return openSet(5) }, map[string]func(*SetFacts){
		"the disk is down":        func(f *SetFacts) { f.Servers[4].Presence = place.Away },
		"the disk is full":        func(f *SetFacts) { f.Servers[4].Free.Spare = 1 },
		"the disk hangs":          func(f *SetFacts) { f.Servers[4].Suspect = true },
		"rebuilds need the space": func(f *SetFacts) { f.Claims = space.Claims{"4": {Takes: 1 << 50}} },
		"the scheme was named":    func(f *SetFacts) { f.Flag = state.Policy{Mode: state.Named, Scheme: f.Set.Scheme} },
	})
}
