package plan

import (
	"testing"

	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// recordAll takes the steps that only change the record.
func recordAll(f *SetFacts) {
	for s := setStepOf(f, RecordSet); s != nil; s = setStepOf(f, RecordSet) {
		f.Set = s.Record
	}
}

func TestSetThatOnlySeemsDissolvedKeepsItsColumns(t *testing.T) {
	for name, guess := range map[string]func(*SetFacts){
		"volumes have its ids":     func(f *SetFacts) { f.Set = nil },
		"deleted volumes had them": func(f *SetFacts) { f.Set, f.Volumes = nil, map[int]*Facts{0: {Removed: true}, 1: {Removed: true}} },
		"0.7.0 has guessed":        func(f *SetFacts) { f.Set.Columns[0].Promised = 1 },
		"a volume turns up later": func(f *SetFacts) {
			f.Set.Columns[1] = state.Column{Holder: "1", Epoch: 2, Promised: 2}
			f.Volumes[1].Orphans = []topology.Stray{{Info: wire.VolumeInfo{WholeIn: 3}}}
		},
	} {
		f := dissolvedSet()
		guess(f)
		recordAll(f)
		if o := DecideSet(f); setStepOf(f, DiscardColumn) != nil || setStepOf(f, RemoveSet) != nil || len(o.Leftovers) != 1 || o.Leftovers[0].Bytes != 1500 {
			t.Errorf("%s: %+v", name, o)
		}
		f.Memory.GivenUp = []uint64{f.Set.ID}
		if o := DecideSet(f); setStepOf(f, DiscardColumn) == nil || setStepOf(f, RemoveSet) == nil || o.Leftovers != nil {
			t.Errorf("%s, and given up: %+v", name, o)
		}
	}
}

func TestColumnWithoutARecordNeedsAGround(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*SetFacts)
		deleted bool
	}{
		"its ids are taken":         {func(*SetFacts) {}, false},
		"another set was removed":   {func(f *SetFacts) { f.Removed = []uint64{8} }, false},
		"another set is given up":   {func(f *SetFacts) { f.Memory.GivenUp = []uint64{8} }, false},
		"another set has its place": {func(f *SetFacts) { f.Set, f.Taken, f.Reports[0].Column.Set = closedSet(4).Set, false, 8 }, false},
		"it is empty, beside another set": {func(f *SetFacts) {
			f.Set, f.Taken, f.Reports[0].Column.Set, f.Reports[0].FileCount = closedSet(4).Set, false, 8, 0
		}, true},
		"it is empty":         {func(f *SetFacts) { f.Reports[0].FileCount = 0 }, true},
		"its set was removed": {func(f *SetFacts) { f.Removed = []uint64{9} }, true},
		"its set is given up": {func(f *SetFacts) { f.Memory.GivenUp = []uint64{9} }, true},
	} {
		f := closedSet(4)
		f.Set, f.Taken, f.Reports = nil, true, f.Reports[:1]
		c.change(f)
		if o := DecideSet(f); (setStepOf(f, DiscardColumn) != nil) != c.deleted || (o.Leftovers == nil) != c.deleted {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

func TestUnfinishedSetWaitsForAHolder(t *testing.T) {
	wantGuards(t, RemoveSet, func() *SetFacts {
		f := closedSet(4)
		f.Set.State, f.Reports = state.Creating, nil
		for _, s := range f.Servers[1:] {
			s.Presence = place.Gone
		}
		return f
	}, map[string]func(*SetFacts){"all holders are down": func(f *SetFacts) { f.Servers[0].Presence = place.Gone }})
}

func TestUnrelatedOrphanWaitsForAnOperator(t *testing.T) {
	unrelated := func(found Finding) *Facts {
		f := withOrphan()
		dropMember(f)
		f.LackingSince, f.Servers[0].Up, f.Servers[2].Up = f.Now, true, true
		found.Of, found.Verdict = f.StateOf(&f.Orphans[0]), wire.OrphanUnrelated
		f.Memory.NoteFinding("s2", found)
		f.Memory.NoteFinding("s2", Finding{Of: found.Of}) // a later comparison fails
		return f
	}
	f := unrelated(Finding{})
	if hasStep(f, Begin) || hasStep(f, DeleteCopy) {
		t.Errorf("%+v", Decide(f).Steps)
	}
	f.Memory.Transfer = *f.Adopt("s2").Transfer
	if f.Memory.Transfer.Compared = true; hasStep(f, Command) {
		t.Error("the copy is overwritten")
	}
	if f.Memory.Transfer = (Transfer{To: "s0", From: "s2", lacks: 1}); mayDeleteOrphan(f) == nil {
		t.Error("a move deletes the copy")
	}
	f = unrelated(Finding{GivenUp: true})
	stepOf(t, f, DeleteCopy)
	if f.Orphans[0].Info.LogLength = 100; mayDeleteOrphan(f) == nil {
		t.Error("other files than those that were given up are deleted")
	}
	f.Memory.NoteFinding("s2", Finding{Of: f.StateOf(&f.Orphans[0]), Verdict: wire.OrphanUnrelated, Unmerged: true})
	stepOf(t, f, Begin)
}

func TestShardsStayWithTheirOrphan(t *testing.T) {
	const unrecorded = 7
	for _, verdict := range []wire.OrphanVerdict{"", wire.OrphanAhead, wire.OrphanUnrelated, wire.OrphanSuperseded} {
		f := codedFacts()
		f.Orphans = []topology.Stray{{At: new(f.Servers[2].Location()), Info: wire.VolumeInfo{Code: unrecorded}}}
		f.Memory.NoteFinding("s2", Finding{Verdict: verdict})
		err := (&decision{Facts: f, record: f.Volume.Coding()}).mayDelete(piece{code: unrecorded, on: f.Servers[3]})
		if (err == nil) != (verdict == wire.OrphanSuperseded) {
			t.Errorf("%q: %v", verdict, err)
		}
	}
}
