package plan

import (
	"cmp"
	"testing"

	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

type setChanges = map[string]func(*SetFacts)

// wantOnlyIf checks that something holds for some facts, and that each change alone ends that.
func wantOnlyIf(t *testing.T, holds func(*SetFacts) bool, facts func() *SetFacts, changes setChanges) {
	t.Helper()
	if !holds(facts()) {
		t.Fatal("it does not hold without a change")
	}
	for name, change := range changes {
		f := facts()
		if change(f); holds(f) {
			t.Error("it holds although", name)
		}
	}
}

// nextRecord returns the record after one decision.
func nextRecord(f *SetFacts) *state.Set {
	return cmp.Or(setStepOf(f, RecordSet), &Step{Record: f.Set}).Record
}

// addColumn reports another column at the first position.
func (f *SetFacts) addColumn(server string, epoch uint64, phase wire.ColumnPhase) {
	f.Reports = append(f.Reports, topology.Column{Server: server, VolumeInfo: wire.VolumeInfo{ID: 1, FileCount: 1, Column: node.ColumnOf(f.Set, epoch, phase)}})
}

func (f *SetFacts) setCause(report int, cause wire.ReadOnlyCauses) {
	f.Reports[report].ReadOnly, f.Reports[report].ReadOnlyCauses = true, cause
}

func TestGuardsOfAnAssignedSet(t *testing.T) {
	open := func() *SetFacts { return openSet(4) }
	wantOnlyIf(t, (*SetFacts).Assignable, open, setChanges{
		"it is closed":             func(f *SetFacts) { f.Set.State = state.ReadOnly },
		"a column is closed":       func(f *SetFacts) { f.Reports[0].Column.Phase = wire.ColumnClosed },
		"a column is missing":      func(f *SetFacts) { f.Reports = f.Reports[1:] },
		"a column has another set": func(f *SetFacts) { f.Reports[0].Column.Set++ },
		"a column is read-only":    func(f *SetFacts) { f.setCause(0, wire.ReadOnlyDisk) },
		"a column is at the limit": func(f *SetFacts) { f.Reports[0].SizeBytes = 1000 },
		"a disk is full":           func(f *SetFacts) { f.Servers[0].Free.Spare = 0 },
		"a disk is drained":        func(f *SetFacts) { f.Servers[0].Draining = true },
		"it has too little parity": func(f *SetFacts) { f.Set.Placement.Servers = 3 },
		"stripes are off":          func(f *SetFacts) { f.NoStripes = true },
		"the policy is off":        func(f *SetFacts) { f.Flag.Mode = state.Off },
	})
	wantOnlyIf(t, func(f *SetFacts) bool { return nextRecord(f).State != state.ReadOnly }, open, setChanges{
		"a column is full":           func(f *SetFacts) { f.setCause(0, wire.ReadOnlyFull) },
		"a column has a later epoch": func(f *SetFacts) { f.Reports[0].Column.Epoch++ },
		"it was never opened":        func(f *SetFacts) { f.Set.State = state.Creating },
	})
	wantOnlyIf(t, func(f *SetFacts) bool { return f.Opened() != nil }, open, setChanges{"a column is missing": func(f *SetFacts) { f.Reports = f.Reports[1:] }})
}

func TestGuardsOfAReopenedSet(t *testing.T) {
	scheme := state.Scheme{Data: 2, Parity: 2}
	wantOnlyIf(t, func(f *SetFacts) bool { return f.Reopening(SetWish{Placement: f.Set.Placement}, scheme, true) != nil }, func() *SetFacts { return closedSet(5) }, setChanges{
		"it is open":                 func(f *SetFacts) { f.Set.State = state.Writable },
		"it has another collection":  func(f *SetFacts) { f.Set.Collection = "other" },
		"it has another scheme":      func(f *SetFacts) { f.Set.Scheme = state.Scheme{Data: 3, Parity: 1} },
		"it has too little parity":   func(f *SetFacts) { f.Set.Placement.Servers = 3 },
		"it has a former column":     func(f *SetFacts) { f.addColumn("4", 1, wire.ColumnFormer) },
		"a column is too large":      func(f *SetFacts) { f.Reports[0].SizeBytes++ },
		"a column has come back":     func(f *SetFacts) { f.Reports[0].Doubts++ },
		"a column has skipped a key": func(f *SetFacts) { f.Reports[0].Gaps.Skipped++ },
		"a column takes no deletes":  func(f *SetFacts) { f.Reports[0].Column.Phase = wire.ColumnFormer },
		"a column is read-only":      func(f *SetFacts) { f.setCause(0, wire.ReadOnlyNoSpace) },
		"a column is being moved":    func(f *SetFacts) { f.Set.Columns[0].Target = "4" },
		"a disk is drained":          func(f *SetFacts) { f.Servers[0].Draining = true },
		"a disk hangs":               func(f *SetFacts) { f.Servers[0].Suspect = true },
		"a disk is nearly full":      func(f *SetFacts) { f.Servers[0].Free.Spare = 1 },
	})
	if closedSet(4).Reopening(SetWish{}, scheme, false) != nil {
		t.Error("a set that is not narrow is reopened half full")
	}
}

func TestGuardsOfALostSet(t *testing.T) {
	wantOnlyIf(t, func(f *SetFacts) bool { return f.WhyNotLost(errSim) == nil }, func() *SetFacts {
		f := closedSet(5)
		f.Reports, f.Set.Columns[1], f.Volumes = f.Reports[3:], state.Column{Ordinary: true}, map[int]*Facts{1: {Removed: true}}
		f.Servers[2].Presence, f.Servers[2].Loss = place.Gone, node.Emptied
		return f
	}, setChanges{
		"k columns are there":      func(f *SetFacts) { f.addColumn("0", 2, wire.ColumnClosed) },
		"a former column is there": func(f *SetFacts) { f.addColumn("4", 1, wire.ColumnFormer) },
		"a rebuild has just ended": func(f *SetFacts) { f.addColumn("4", 2, wire.ColumnClosed); f.Set.Columns[0].Target = "4" },
		"a volume is there":        func(f *SetFacts) { f.Volumes = nil },
		"a server may return":      func(f *SetFacts) { f.Servers[0].Presence = place.Gone },
		"a disk may return":        func(f *SetFacts) { f.Servers[0].Disks = []wire.Disk{{State: "failed"}} },
		"it is being created":      func(f *SetFacts) { f.Set.State = state.Creating },
		"reports are missing":      func(f *SetFacts) { f.Blind = true },
		"disks are joining":        func(f *SetFacts) { f.Growing = true },
	})
}

func TestGuardsOfAMovedColumn(t *testing.T) {
	wantOnlyIf(t, func(f *SetFacts) bool { return f.CheckMove(Move{0, "4"}) == nil }, func() *SetFacts { return closedSet(5) }, setChanges{
		"another column has a gap":    func(f *SetFacts) { f.Reports[1].Gaps.Lacking++ },
		"another column goes there":   func(f *SetFacts) { f.Set.Columns[1].Target = "4" },
		"it is there already":         func(f *SetFacts) { f.Set.Columns[0].Holder, f.Reports[0].Server = "4", "4" },
		"only the reserve is left":    func(f *SetFacts) { f.Servers[4].Free.Spare = 0 },
		"no slot is free":             func(f *SetFacts) { f.Servers[4].FreeSlots = 0 },
		"that is another data center": func(f *SetFacts) { f.Servers[4].DataCenter = "far" },
	})
}

func TestGuardsOfARebuiltColumn(t *testing.T) {
	promised := func() *SetFacts {
		f := closedSet(5)
		f.Reports, f.Set.Columns[0].Target, f.Set.Columns[0].Promised = f.Reports[1:], "4", 3
		return f
	}
	wantOnlyIf(t, func(f *SetFacts) bool {
		f.addColumn("4", 3, wire.ColumnClosed)
		return nextRecord(f).Columns[0].Holder == "4" && len(f.formers(0)) == 0
	}, promised, setChanges{
		"reports are missing":            func(f *SetFacts) { f.Blind = true },
		"the holder is about to report":  func(f *SetFacts) { f.Servers[0].Presence = place.Away },
		"the holder takes deletes again": func(f *SetFacts) { f.addColumn("0", 2, wire.ColumnClosed); f.Servers[0].Draining = true },
	})
	wantOnlyIf(t, func(f *SetFacts) bool { return nextRecord(f).Columns[0].Target == "4" }, promised, setChanges{
		"the holder is back": func(f *SetFacts) { f.addColumn("0", 2, wire.ColumnClosed) },
	})
	wantOnlyIf(t, func(f *SetFacts) bool { return setStepOf(f, RebuildColumn).Record == nil }, promised, setChanges{ // the attempt keeps its epoch
		"it has another server":      func(f *SetFacts) { f.Servers[4].Presence = place.Gone },
		"it may have missed deletes": func(f *SetFacts) { f.addColumn("0", 2, wire.ColumnClosed); f.Servers[0].Draining = true },
	})
	order := setStepOf(promised(), RebuildColumn).Orders[0]
	wantOnlyIf(t, func(f *SetFacts) bool { return !order.IsObsolete(f.Set) }, promised, setChanges{
		"the set is deleted":        func(f *SetFacts) { f.Set = nil },
		"the promise is withdrawn":  func(f *SetFacts) { f.Set.Columns[0].Target = "" },
		"another attempt has begun": func(f *SetFacts) { f.Set.Columns[0].Promised++ },
		"the column is a volume":    func(f *SetFacts) { f.Set.Columns[0].Ordinary = true },
	})
}

func TestGuardsOfAComparedColumn(t *testing.T) {
	wantOnlyIf(t, func(f *SetFacts) bool { return nextRecord(f).Columns[0].Checked != 0 }, func() *SetFacts {
		f := closedSet(4)
		f.Reports[0].Incarnation = 5
		f.Memory.Note(setStepOf(f, CompleteColumn), nil)
		return f
	}, setChanges{"its server has restarted again": func(f *SetFacts) { f.Reports[0].Incarnation++ }})
	f := closedSet(4)
	f.Reports[0].Incarnation = 5
	if f.Memory.Note(setStepOf(f, CompleteColumn), errSim); nextRecord(f) != f.Set {
		t.Error("a comparison that has failed counts")
	}
}

func TestOnlyFormerColumnsAreDeleted(t *testing.T) {
	covering := func(server string, epoch uint64, phase wire.ColumnPhase) *SetFacts {
		f := closedSet(5)
		f.addColumn("4", 1, wire.ColumnFormer)
		f.addColumn("4", 1, wire.ColumnFormer)
		f.Reports[0].Column.Phase, f.Reports[5].ID = phase, 9 // no position of this set
		f.Memory.compared = map[int]Comparison{0: {f.appearances(), f.Now, f.Now, nil, []wire.ColumnSource{{ID: 1, Server: server, Epoch: epoch, Former: true}}}}
		return f
	}
	if setStepOf(covering("0", 2, wire.ColumnClosed), DiscardColumn) != nil || setStepOf(covering("4", 1, wire.ColumnFormer), DiscardColumn) != nil {
		t.Error("a column is deleted that is on record, or whose successor is being replaced")
	}
	f := covering("4", 1, wire.ColumnClosed)
	s := setStepOf(f, DiscardColumn)
	if len(s.Witnesses) != 5 || !s.IsAmong(DecideSet(f).Steps) || s.IsAmong([]Step{{Action: DiscardColumn, Server: "3", basis: f.Set}}) {
		t.Errorf("%+v", s)
	}
	if f.Set = f.Set.In(state.ReadOnly); s.IsAmong(DecideSet(f).Steps) {
		t.Error("a deletion outlasts its record")
	}
}

// twinnedSet returns a set whose first column has twins on the servers 1, 2 and 3. They are not on record yet.
func twinnedSet() *SetFacts {
	f := drainedSet(4)
	f.Flag.Mode, f.Set.Placement.Servers, f.Servers[3].Draining = state.Copies, 2, false
	s := setStepOf(f, TwinColumn)
	f.Set, f.Reports[0].Column.Phase = s.Record, wire.ColumnFormer
	for _, name := range s.twins.Members {
		f.addColumn(string(name), 3, wire.ColumnFormer)
	}
	f.Memory.Note(s, nil)
	return f
}

func TestGuardsOfTwins(t *testing.T) {
	hasTwins := func(f *SetFacts) bool { return nextRecord(f).HasTwins(0) }
	wantOnlyIf(t, hasTwins, twinnedSet, setChanges{
		"a twin is missing":              func(f *SetFacts) { f.Reports = f.Reports[:6] },
		"a twin is damaged":              func(f *SetFacts) { f.setCause(6, wire.ReadOnlyLostEnd) },
		"the holder takes deletes again": func(f *SetFacts) { f.Reports[0].Column.Phase = wire.ColumnClosed },
		"a twin may have been deleted":   func(f *SetFacts) { f.Memory.Note(&Step{Action: DiscardColumn}, errSim) },
		"they belong to another attempt": func(f *SetFacts) { f.Memory.twinned.Record = closedSet(4).Set },
	})
	released := func() *SetFacts {
		f := twinnedSet()
		f.Set, f.Reports = nextRecord(f), f.Reports[:4]
		f.Volumes = map[int]*Facts{0: {Orphans: []topology.Stray{{At: new(f.Servers[2].Location()), Info: wire.VolumeInfo{WholeIn: 3}}}}}
		return f
	}
	wantOnlyIf(t, func(f *SetFacts) bool { return nextRecord(f).Columns[0].Ordinary && hasTwins(f) }, released, setChanges{
		"a twin is not released yet":    func(f *SetFacts) { f.addColumn("1", 3, wire.ColumnFormer) },
		"the copy has an earlier epoch": func(f *SetFacts) { f.Volumes[0].Orphans[0].Info.WholeIn-- },
		"the copy has a later epoch":    func(f *SetFacts) { f.Volumes[0].Orphans[0].Info.WholeIn++ },
	})
	wantOnlyIf(t, hasTwins, func() *SetFacts {
		f := released()
		f.Servers[2].Presence, f.Volumes[0].Orphans[0].Info = place.Away, wire.VolumeInfo{Collection: "other", WholeIn: 9}
		return f
	}, setChanges{
		"no twin is expected back": func(f *SetFacts) { f.Servers[2].Presence = place.Gone },
		"the records are older":    func(f *SetFacts) { f.addColumn("1", 9, wire.ColumnClosed) },
	})
}

func TestGuardsOfADissolvedSetWithShards(t *testing.T) {
	coded := func() *SetFacts {
		f := dissolvedSet()
		f.Volumes[1].encodeOnFirst(f.Set.Scheme)
		f.Reports = f.Reports[1:]
		return f
	}
	wantGuards(t, RemoveSet, coded, setChanges{
		"a shard is damaged":           func(f *SetFacts) { f.Volumes[1].Shards[1].Damaged = true },
		"a list of shards has changed": func(f *SetFacts) { f.Servers[1].Presence = place.Unknown },
		"a code has too little parity": func(f *SetFacts) { f.Volumes[1].Volume.Erasure.Code.Scheme = state.Scheme{Data: 4} },
		"a verification has failed":    func(f *SetFacts) { f.Memory.Note(&Step{Action: VerifyVolume}, errSim) },
		"a column is no volume":        func(f *SetFacts) { f.Set.Columns[1].Ordinary = false },
		"the copies share a machine": func(f *SetFacts) {
			f.Servers[0].Machine, f.Servers[2].Machine = "a", "a"
			f.Machines = topology.CountMachines([]topology.Location{f.Servers[0].Location()}, 3)
		},
	})
	if s := setStepOf(coded(), RemoveSet); len(s.Witnesses) != 4 {
		t.Errorf("only %s have to report", s.Witnesses)
	}
}

// A copy that lacks a key is evidence that the stripe was deleted. So a job reads the best copy of a dissolved column.
func TestGuardsOfASourceThatIsAVolume(t *testing.T) {
	reads := func(f *SetFacts) bool { return f.memberOf(0) == &f.Volumes[0].Members[0] }
	wantOnlyIf(t, reads, dissolvedSet, setChanges{
		"it lags":          func(f *SetFacts) { f.Volumes[0].Members[0].InSync = false },
		"it is damaged":    func(f *SetFacts) { f.Volumes[0].Members[0].ReadOnlyCauses = wire.ReadOnlyDamaged },
		"it has no record": func(f *SetFacts) { f.Volumes[0].Volume = nil },
	})
	wantOnlyIf(t, reads, func() *SetFacts {
		f := dissolvedSet()
		f.Volumes[0].Members = []Member{{"0", true, wire.VolumeInfo{WholeIn: 2}}}
		return f
	}, setChanges{
		"it has not reported":    func(f *SetFacts) { f.Volumes[0].Members[0].Reported = false },
		"it has missed an epoch": func(f *SetFacts) { f.Volumes[0].Members[0].WholeIn-- },
	})
}

// A rebuild, or a second attempt, would give out a new epoch and so void the twins.
func TestDissolvingColumnGetsNoOtherSuccessor(t *testing.T) {
	f := twinnedSet()
	if s := setStepOf(f, RebuildColumn); s != nil {
		t.Errorf("beside complete twins: %s", s.Doing)
	}
	f = drainedSet(4)
	if f.Twinning = true; setStepOf(f, TwinColumn) != nil {
		t.Error("twins are begun while others are being built")
	}
	f = dissolvedSet()
	f.Reports, f.Memory.verified[1] = f.Reports[2:], false
	if s := setStepOf(f, RebuildColumn); s != nil {
		t.Errorf("when only parity is left: %s", s.Doing)
	}
}

func TestGuardsOfAnAdoptedSet(t *testing.T) {
	wantOnlyIf(t, func(f *SetFacts) bool { return nextRecord(f) != nil && !nextRecord(f).Dissolves() }, func() *SetFacts {
		f := closedSet(4)
		f.Set, f.Volumes = nil, map[int]*Facts{0: {Volume: &state.Volume{Layout: state.Layout{Collection: "other"}}}, 1: {}}
		return f
	}, setChanges{
		"its ids are taken":  func(f *SetFacts) { f.Taken = true },
		"its ids are absurd": func(f *SetFacts) { f.First = state.MaxAdopted + 1 },
		"no column is there": func(f *SetFacts) { f.Reports = nil },
	})
}

func TestStepsOfASetThatExcludeEachOther(t *testing.T) {
	for _, c := range []struct {
		a, b     Action
		position int
		want     bool
	}{
		{RebuildColumn, DiscardColumn, 0, true}, {RebuildColumn, RebuildColumn, 1, false}, {RebuildColumn, RecordSet, 0, false},
		{RecordSet, RecordSet, 0, true}, {TwinColumn, TwinColumn, 1, true}, {TwinColumn, VerifyVolume, 1, false}, {Compact, Send, 1, true}, {Send, Command, 0, false},
	} {
		if a, b := (Attempt{Action: c.a}), (Attempt{Action: c.b, Number: c.position}); a.Excludes(b) != c.want || b.Excludes(a) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestSetsAndVolumesHaveOneOrder(t *testing.T) {
	lacking := func(columns int) Urgency {
		f := closedSet(4)
		f.Reports = f.Reports[columns:]
		return DecideSet(f).Urgency
	}
	volume := codedFacts()
	volume.Shards = volume.Shards[1:]
	order := []Urgency{lacking(3), Decide(volume).Urgency, lacking(1), lacking(0), Decide(factsOf("a1 a1", "001", "off")).Urgency}
	for i, later := range order[1:] {
		if order[i].Compare(later) >= 0 {
			t.Errorf("%+v does not come before %+v", order[i], later)
		}
	}
}

func TestColumnThatHangsHoldsNoRebuildUp(t *testing.T) {
	f := closedSet(4)
	f.Reports[1].Column.Phase = wire.ColumnOpen
	if f.Reports = f.Reports[1:]; setStepOf(f, RebuildColumn) == nil {
		t.Error("k closed columns are not enough")
	}
}

func TestKeptFormerColumnHasAReason(t *testing.T) {
	wantOnlyIf(t, func(f *SetFacts) bool { return DecideSet(f).Waits == waitsForCheck }, func() *SetFacts {
		f := closedSet(5)
		f.addColumn("4", 1, wire.ColumnFormer)
		f.Reports[1].Gaps.Skipped = 1
		return f
	}, setChanges{
		"no key is skipped":         func(f *SetFacts) { f.Reports[1].Gaps.Skipped = 0 },
		"there is no former column": func(f *SetFacts) { f.Reports = f.Reports[:4] },
		"the set dissolves":         func(f *SetFacts) { f.Policies = map[string]state.Policy{"": {Mode: state.Copies}} },
		"a repair comes first":      func(f *SetFacts) { f.Reports[2].Gaps.Lacking = 1 },
	})
}
