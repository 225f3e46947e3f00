package plan

import (
	"slices"
	"testing"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// closedSet returns a sound set of 2+2 with a stripe, on the first four of some servers. Each has a rack of its own.
func closedSet(servers int) *SetFacts {
	f := &SetFacts{Cluster: &Cluster{Pulse: 1, Map: place.Map{SizeLimitBytes: 1000}, Flag: state.Policy{Mode: state.Auto}}, First: 1,
		Set: &state.Set{ID: 9, First: 1, Scheme: state.Scheme{Data: 2, Parity: 2}, State: state.ReadOnly}}
	all := map[state.ServerID]*place.Server{}
	for i := range servers {
		name := simName(i)
		all[name] = &place.Server{Name: name, Rack: string(name), Presence: place.Ready, Up: true, Columns: true, FreeSlots: 9, Free: space.FreeOf(nil, 1000)}
		if i < f.Set.Scheme.Shards() {
			f.Set.Columns = append(f.Set.Columns, state.Column{Holder: name, Epoch: 2, Promised: 2})
			f.Reports = append(f.Reports, topology.Column{Server: string(name),
				VolumeInfo: wire.VolumeInfo{ID: uint32(i + 1), FileCount: 1, SizeBytes: 500, Column: node.ColumnOf(f.Set, 2, wire.ColumnClosed)}})
		}
	}
	f.SetServers(all)
	f.All = slices.Values([]*state.Set{f.Set})
	return f
}

func setStepOf(f *SetFacts, action Action) *Step {
	for _, s := range DecideSet(f).Steps {
		if s.Action == action {
			return &s
		}
	}
	return nil
}

// wantGuards checks that some facts give a step, and that each change alone prevents it.
func wantGuards(t *testing.T, action Action, facts func() *SetFacts, changes map[string]func(*SetFacts)) {
	t.Helper()
	changes["the leader waits for reports"] = func(f *SetFacts) { f.Blind = true }
	wantOnlyIf(t, func(f *SetFacts) bool { return setStepOf(f, action) != nil }, facts, changes)
}

func TestFormerColumnIsDeletedOnlyIfAllGuardsHold(t *testing.T) {
	compare := func(f *SetFacts, epoch uint64) {
		covered := wire.ColumnSource{ID: 1, Server: "4", Epoch: epoch, Former: true}
		f.Memory.Note(&Step{Action: CompleteColumn, Compared: Comparison{f.appearances(), f.Now, f.Now, f.Needless, []wire.ColumnSource{covered}}}, nil)
	}
	wantGuards(t, DiscardColumn, func() *SetFacts {
		f := closedSet(5)
		f.Reports = append(f.Reports, topology.Column{Server: "4", VolumeInfo: wire.VolumeInfo{ID: 1, Column: node.ColumnOf(f.Set, 1, wire.ColumnFormer)}})
		f.Needless = []uint32{1}
		compare(f, 1)
		return f
	}, map[string]func(*SetFacts){
		"another epoch is covered":  func(f *SetFacts) { compare(f, 7) },
		"its server has restarted":  func(f *SetFacts) { f.Reports[4].Incarnation++ },
		"the comparison is old":     func(f *SetFacts) { f.Now = f.Now.Add(recomparePulses) },
		"its successor has a gap":   func(f *SetFacts) { f.Reports[0].Gaps.Lacking = 1 },
		"another column is shorter": func(f *SetFacts) { f.Reports[1].Short = true },
		"another column is missing": func(f *SetFacts) { f.Reports = slices.Delete(f.Reports, 1, 2); compare(f, 1) },
		"an object is missed since": func(f *SetFacts) { f.Needless = nil },
		"no master knows the set":   func(f *SetFacts) { f.Set = nil },
	})
}

func TestEmptySetIsDeletedOnlyIfAllGuardsHold(t *testing.T) {
	wantGuards(t, RemoveSet, func() *SetFacts {
		f := closedSet(4)
		f.Reports = f.Reports[1:]
		for i := range f.Reports {
			f.Reports[i].FileCount = 0
		}
		return f
	}, map[string]func(*SetFacts){
		"it dissolves":                 func(f *SetFacts) { f.Set.Columns[0] = state.Column{Ordinary: true, Promised: 3} },
		"it is open":                   func(f *SetFacts) { f.Set.State = state.Writable },
		"a column is open":             func(f *SetFacts) { f.Reports[0].Column.Phase = wire.ColumnOpen },
		"a column has a fragment":      func(f *SetFacts) { f.Reports[0].FileCount = 1 },
		"a column has skipped a key":   func(f *SetFacts) { f.Reports[0].Gaps.Skipped = 1 },
		"a column may be a snapshot":   func(f *SetFacts) { f.Reports[0].Incarnation++ },
		"only m columns are there":     func(f *SetFacts) { f.Reports = f.Reports[1:] },
		"it is new, and has fragments": func(f *SetFacts) { f.Set.State, f.Reports[0].FileCount = state.Creating, 1 },
	})
}

func TestColumnIsRebuiltOnlyIfAllGuardsHold(t *testing.T) {
	wantGuards(t, RebuildColumn, func() *SetFacts {
		f := closedSet(4)
		f.Reports, f.Server("1").Presence = f.Reports[2:], place.Away
		f.Server("0").FreeSlots, f.Server("0").Free = 0, space.Free{Work: 500, Volume: 1000} // it will be as full as the disk before it
		return f
	}, map[string]func(*SetFacts){
		"the set is open":        func(f *SetFacts) { f.Set.State = state.Writable },
		"a source is open":       func(f *SetFacts) { f.Reports[0].Column.Phase = wire.ColumnOpen },
		"a source is missing":    func(f *SetFacts) { f.Reports = f.Reports[1:] },
		"disks are joining":      func(f *SetFacts) { f.Growing = true },
		"the server is too old":  func(f *SetFacts) { f.Server("0").Columns = false },
		"a job needs that space": func(f *SetFacts) { f.Claims = space.Claims{"0": {Takes: 1}} },
	})
}

func TestColumnLeavesARackThatHasTooMany(t *testing.T) {
	f := closedSet(6)
	f.Set.Placement.Racks, f.Server("1").Rack, f.Server("2").Rack, f.Server("4").Rack = 1, "0", "0", "0"
	if s := setStepOf(f, RebuildColumn); s == nil || s.Server != "5" || s.Orders[0].Column.Phase != wire.ColumnFormer || s.Record.Columns[0].Promised != 3 {
		t.Errorf("%+v", s)
	}
}

func TestMarginOfTheWorstStripe(t *testing.T) {
	for _, c := range []struct{ missing, withGaps, want int }{{0, 0, 2}, {0, 1, 1}, {1, 1, 0}, {0, 4, 0}, {2, 0, 0}, {2, 1, -1}, {3, 0, -1}} {
		f := closedSet(4)
		f.Reports = f.Reports[c.missing:]
		for i := range c.withGaps {
			f.Reports[i].Gaps.Lacking = 1
		}
		if got := DecideSet(f).Margin; got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestNewSetsUseIdleDisksAndAreFew(t *testing.T) {
	c, w := closedSet(16).Cluster, SetWish{Placement: blob.Placement{Servers: 2}}
	var sets []*state.Set
	for range 9 {
		if s, err := newSet(w, c, sets); err == nil {
			sets = append(sets, s)
		}
	}
	if len(sets) != 5 || slices.ContainsFunc(sets[0].Holders(), func(name state.ServerID) bool { return slices.Contains(sets[1].Holders(), name) }) {
		t.Errorf("%d sets, the first on %s and %s", len(sets), sets[0].Holders(), sets[1].Holders())
	}
}

func TestReplacedDiskDoesNotWidenNewSets(t *testing.T) {
	w := SetWish{Placement: blob.Placement{Servers: 2}}
	first, err := newSet(w, closedSet(6).Cluster, nil)
	if err != nil {
		t.Fatal(err)
	}
	for presence, want := range map[place.Presence]int{place.Gone: 4, place.Away: 4, place.Ready: 6} {
		c := closedSet(8).Cluster
		c.Servers[0].Presence, c.Depleted = presence, presence != place.Ready
		if s, err := newSet(w, c, []*state.Set{first}); err != nil || s.Scheme.Data != want {
			t.Errorf("the eighth disk has the presence %d: %+v, %v", presence, s, err)
		}
	}
}

func TestEachJobHearsWhichSkippedKeysAreNeedless(t *testing.T) {
	for action, cause := range map[Action]func(*SetFacts){
		CompleteColumn: func(f *SetFacts) { f.Reports[0].Gaps.Skipped = 1 },
		RebuildColumn:  func(f *SetFacts) { f.Reports = f.Reports[:3] },
		TwinColumn:     func(f *SetFacts) { f.Flag.Mode = state.Copies },
	} {
		f := drainedSet(5)
		f.Needless = []uint32{1}
		cause(f)
		if s := setStepOf(f, action); s == nil || !slices.Equal(s.Orders[len(s.Orders)-1].Needless, f.Needless) {
			t.Errorf("the step %v is %+v", action, s)
		}
	}
}

func TestRebuildHearsOfASourceThatHasBecomeShorter(t *testing.T) {
	for _, short := range []bool{false, true} {
		f := closedSet(5)
		f.Reports, f.Reports[1].Short = f.Reports[:2], short
		if s := setStepOf(f, RebuildColumn); s == nil || s.Orders[0].Short != short {
			t.Errorf("with short = %t the step is %+v", short, s)
		}
	}
}

func TestAllColumnsAreComparedWhileOneSkipsKeys(t *testing.T) {
	f := closedSet(4)
	f.Reports[3].Gaps.Skipped = 1
	if steps := DecideSet(f).Steps; len(steps) != 4 || slices.ContainsFunc(steps, func(s Step) bool { return s.Action != CompleteColumn }) {
		t.Errorf("the steps are %+v", steps)
	}
}

func TestColumnIsComparedAgainAfterAFormerColumnHasComeAndGone(t *testing.T) {
	f := closedSet(5)
	f.Reports[1].Gaps.Skipped = 1
	for _, s := range DecideSet(f).Steps {
		f.Memory.Note(&s, nil)
	}
	if s := setStepOf(f, CompleteColumn); s != nil {
		t.Fatalf("a comparison is repeated: %+v", s)
	}
	f.addColumn("4", 1, wire.ColumnFormer)
	f.Memory.Note(setStepOf(f, CompleteColumn), nil) // only its successor gets its turn
	f.Reports = f.Reports[:4]
	if !slices.ContainsFunc(DecideSet(f).Steps, func(s Step) bool { return s.Action == CompleteColumn && s.Position == 1 }) {
		t.Error("the column with skipped keys does not look for them")
	}
}

func TestFormerColumnIsDeletedAfterALongComparison(t *testing.T) {
	f := closedSet(5)
	f.addColumn("4", 1, wire.ColumnFormer)
	s := setStepOf(f, CompleteColumn)
	f.Now = f.Now.Add(2 * recomparePulses * f.Pulse)
	s.Compared.End(f.Now, []wire.ColumnSource{{ID: 1, Server: "4", Epoch: 1, Former: true}})
	if f.Memory.Note(s, nil); setStepOf(f, DiscardColumn) == nil {
		t.Errorf("the steps are %+v", DecideSet(f).Steps)
	}
}
