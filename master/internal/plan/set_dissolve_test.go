package plan

import (
	"slices"
	"testing"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// drainedSet is closedSet with the replication 001, whose last holder is being drained.
func drainedSet(servers int) *SetFacts {
	f := closedSet(servers)
	for _, s := range f.Servers {
		s.Codes, s.Rack, s.Address = true, "", string(s.Name)
	}
	f.Set.Placement.Servers, f.Server("3").Draining = 1, true
	return f
}

func TestSetDissolvesOnlyIfNoMoveWillDo(t *testing.T) {
	wantGuards(t, TwinColumn, func() *SetFacts {
		f := drainedSet(5)
		f.Server("4").Presence = place.Gone
		for _, s := range f.Servers { // only the reserves are left
			s.FreeSlots, s.Free = 0, space.Free{Spare: -1, Work: 500, Volume: 1000}
		}
		return f
	}, map[string]func(*SetFacts){
		"a spare disk is expected back": func(f *SetFacts) { f.Server("4").Presence = place.Away },
		"a disk has only died": func(f *SetFacts) {
			f.Server("3").Draining, f.Server("3").Presence, f.Reports = false, place.Gone, f.Reports[:3]
		},
		"the drain is paused":            func(f *SetFacts) { f.Server("3").Paused = true },
		"no other scheme is allowed":     func(f *SetFacts) { f.Flag = state.Policy{Mode: state.Named, Scheme: f.Set.Scheme} },
		"the set is open":                func(f *SetFacts) { f.Set.State = state.Writable },
		"disks are joining":              func(f *SetFacts) { f.Growing = true },
		"other sets dissolve":            func(f *SetFacts) { f.Begun = 2 },
		"an encoding needs the reserve":  func(f *SetFacts) { f.Waiting = 1 },
		"a job needs that space":         func(f *SetFacts) { f.Claims = space.Claims{"2": {Takes: 1}} },
		"fewer than k columns are there": func(f *SetFacts) { f.Reports = f.Reports[:1] },
	})
}

func TestTwinsSurviveWhatTheirSetSurvives(t *testing.T) {
	f := drainedSet(5)
	f.Policies = map[string]state.Policy{"": {Mode: state.Named, Scheme: state.Scheme{Data: 3, Parity: 1}}}
	s := setStepOf(f, TwinColumn)
	if s == nil || !slices.Equal(s.twins.Members, []state.ServerID{"1", "2", "4"}) || s.Orders[0].Step != wire.StepClose || len(s.Claims) != 3 {
		t.Errorf("%+v", s)
	}
}

func TestTwinsWithoutSpaceAreAsFewAsTheirNextCodeNeeds(t *testing.T) {
	named := func(data, parity int) map[string]state.Policy {
		return map[string]state.Policy{"": {Mode: state.Named, Scheme: state.Scheme{Data: data, Parity: parity}}}
	}
	wantOnlyIf(t, func(f *SetFacts) bool {
		twins, err := f.placeTwins(0)
		return err == nil && len(twins.Members) < 3
	}, func() *SetFacts {
		f := drainedSet(5)
		f.Policies, f.Server("4").Free = named(3, 1), space.Free{}
		return f
	}, setChanges{
		"there is space":                 func(f *SetFacts) { f.Server("4").Free = f.Server("1").Free },
		"an encoding will free space":    func(f *SetFacts) { f.Waiting = 1 },
		"the next code has equal parity": func(f *SetFacts) { f.Policies = named(2, 2) },
		"the next code has no servers":   func(f *SetFacts) { f.Policies = named(6, 1) },
		"the replication asks for three": func(f *SetFacts) { f.Set.Placement.Servers = 2 },
		"only one server has that space": func(f *SetFacts) { f.Server("2").Free = space.Free{} },
	})
}

func dissolvedSet() *SetFacts {
	f := drainedSet(4)
	f.Volumes, f.Reports = map[int]*Facts{}, f.Reports[1:]
	for position := range 2 {
		report := wire.VolumeInfo{InSync: true, CopyEpoch: 3}
		f.Set.Columns[position], f.Memory.verified[position] = state.Column{Ordinary: true, Promised: 3}, true
		f.Volumes[position] = &Facts{Cluster: f.Cluster, Members: []Member{{"0", true, report}, {"2", true, report}},
			Volume: &state.Volume{Layout: state.Layout{Placement: f.Set.Placement}, Epoch: 3, Group: state.Group{Members: []state.ServerID{"0", "2"}}}}
	}
	return f
}

func TestColumnsOfADissolvedSetAreDeletedOnlyIfAllGuardsHold(t *testing.T) {
	for _, action := range []Action{DiscardColumn, RemoveSet} {
		wantGuards(t, action, dissolvedSet, map[string]func(*SetFacts){
			"a volume is not verified": func(f *SetFacts) { f.Memory.verified[1] = false },
			"a volume has no record":   func(f *SetFacts) { delete(f.Volumes, 1) },
			"a volume lacks a member":  func(f *SetFacts) { f.Volumes[1].Volume.Placement.Servers++ },
			"a volume is older":        func(f *SetFacts) { f.Volumes[1].Older = true },
			"a copy is not in sync":    func(f *SetFacts) { f.Volumes[1].Members[1].InSync = false },
			"a copy is damaged": func(f *SetFacts) {
				f.Volumes[1].Members[1].ReadOnly, f.Volumes[1].Members[1].ReadOnlyCauses = true, wire.ReadOnlyLostEnd
			},
			"shards are missing": func(f *SetFacts) {
				f.Volumes[1].Volume.Erasure = &state.Erasure{Code: state.Code{ID: 1, Scheme: f.Set.Scheme, Holders: f.Set.Holders()}}
			},
		})
	}
}

func TestForgottenDiskCountsForNoFirstScheme(t *testing.T) {
	c := closedSet(8).Cluster
	c.Default, c.Servers[0].Disks = blob.Placement{Servers: 2}, []wire.Disk{{Use: wire.DiskForgotten}}
	s, err := newSet(SetWish{Placement: c.Default}, c, nil)
	if err != nil || s.Scheme.Data != 4 || c.FinalScheme().Data != 4 {
		t.Errorf("%+v, %s: %v", s, c.FinalScheme(), err)
	}
}

func TestCopiesOfASetNeedOneMoreServer(t *testing.T) {
	for servers, refused := range map[int]bool{5: true, 6: false} {
		f := drainedSet(servers)
		f.Flag.Mode = state.Copies
		if err := f.RehearsePlacement(blob.Placement{Servers: 3}); (err != nil) != refused {
			t.Errorf("%d servers: %v", servers, err)
		}
	}
}

func TestNoSecondColumnStopsTakingDeletes(t *testing.T) {
	f := drainedSet(5)
	f.Flag.Mode = state.Copies
	f.Reports[0].Column.Phase, f.Set.Columns[0].Target, f.Set.Columns[0].Promised = wire.ColumnFormer, "0", 3
	if setStepOf(f, TwinColumn) != nil || setStepOf(f, RebuildColumn) == nil {
		t.Errorf("%+v", DecideSet(f).Steps)
	}
}
