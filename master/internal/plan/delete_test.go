package plan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// withOrphan returns a volume in epoch 5 on s0 and s1. The copy on s2 was a member in epoch 4.
func withOrphan() *Facts {
	f := factsOf("a1 a1 a1 a2", "001", "off")
	f.Volume.Epoch, f.Members[0].CopyEpoch, f.Members[1].CopyEpoch = 5, 5, 5
	f.Orphans = []topology.Stray{{At: new(f.Servers[2].Location()),
		Info: wire.VolumeInfo{ID: 7, Version: 3, ReplicaPlacement: wire.ReplicaPlacement{SameRackCount: 1}, CopyEpoch: 5, WholeIn: 4}}}
	return f
}

func mayDeleteOrphan(f *Facts) error { return (&decision{Facts: f}).mayDelete(f.copyOn("s2")) }

func dropMember(f *Facts) { f.Members, f.Volume.Members = f.Members[:1], f.Volume.Members[:1] }

func noteOrphan(change func(*Note)) func(*Facts) {
	return func(f *Facts) { f.Memory.edit("s2", change) }
}

// TestCopyIsDeletedOnlyIfAllGuardsHold takes each ground for a deletion, and breaks one condition at a time.
func TestCopyIsDeletedOnlyIfAllGuardsHold(t *testing.T) {
	obstacles := map[string]func(*Facts){
		"foreign": func(f *Facts) { f.Orphans[0].Info.Collection = "other" },
		"copying": func(f *Facts) { f.Memory.Transfer = Transfer{To: "s3"} },
		"ahead":   noteOrphan(func(n *Note) { n.Verdict = wire.OrphanAhead }),
		"lags":    func(f *Facts) { f.Members[0].InSync = false },
		"stale":   func(f *Facts) { f.Members[0].CopyEpoch = 4 },
		"damaged": func(f *Facts) { f.Members[0].ReadOnlyCauses = wire.ReadOnlyDamaged },

		"newer":      func(f *Facts) { f.Orphans[0].Info.CopyEpoch = 6 },
		"older":      func(f *Facts) { f.Older = true },
		"lacking":    dropMember,
		"unproven":   noteOrphan(func(n *Note) { n.Verdict = wire.OrphanUnproven }),
		"silent":     func(f *Facts) { f.Orphans[0].Silent = true },
		"neverWhole": func(f *Facts) { f.Orphans[0].Info.WholeIn = 0 },
		"wholeNow":   func(f *Facts) { f.Orphans[0].Info.WholeIn = 5 },
		"oneCopy": func(f *Facts) {
			dropMember(f)
			f.Volume.Placement.Servers, f.Orphans[0].Info.ReplicaPlacement.SameRackCount = 0, 0
		},
		"unswitched": func(f *Facts) { f.Volume.Change.Wanted.Servers = 2 },
		"misplaced": func(f *Facts) {
			f.Volume.Placement, f.Volume.Change.Wanted = blob.Placement{Racks: 1}, blob.Placement{Racks: 1}
		},
		"grown":     func(f *Facts) { f.Orphans[0].Info.LogLength = 100 },
		"hasSpace":  func(f *Facts) { f.Servers[2].Disks[0].ShortBytes = 0 },
		"untried":   noteOrphan(func(n *Note) { n.starved = time.Time{} }),
		"found":     func(f *Facts) { f.Memory.Transfer.Made = false },
		"filling":   func(f *Facts) { f.Memory.Transfer.Withdrawn = false },
		"another":   func(f *Facts) { f.Memory.Transfer.To = "s3" },
		"noPrimary": func(f *Facts) { f.Members[0].Reported = false },
	}
	const always = "foreign copying ahead lags stale damaged noPrimary "
	for name, ground := range map[string]struct {
		give      func(*Facts)
		obstacles string
	}{
		"moved":      {func(f *Facts) { f.Memory.Transfer = Transfer{To: "s1", From: "s2"} }, always + "newer older lacking"},
		"superseded": {noteOrphan(func(n *Note) { n.Verdict = wire.OrphanSuperseded }), always + "newer older lacking unproven silent neverWhole wholeNow oneCopy"},
		"reclaimed":  {func(f *Facts) { f.Memory.NoteFinding("s2", Finding{Of: f.StateOf(&f.Orphans[0]), Reclaimed: true}) }, always + "lacking grown"},
		"left over": {func(f *Facts) { f.Volume.Change = state.Change{Wanted: f.Volume.Placement, Since: 3} },
			always + "newer older lacking neverWhole wholeNow unswitched misplaced"},
		"starved": {func(f *Facts) {
			dropMember(f)
			f.Servers[2].Disks, f.Members[0].CompactFloor = []wire.Disk{{ShortBytes: 1}}, 100
			f.Memory.edit("s2", func(n *Note) { n.starved = f.Now })
		}, always + "newer older neverWhole grown hasSpace untried"},
		"unfinished": {func(f *Facts) {
			f.Memory.Transfer, f.Orphans[0].Info.WholeIn = Transfer{To: "s2", Made: true, Withdrawn: true}, 0
		},
			"another found filling wholeNow noPrimary"},
	} {
		f := withOrphan()
		if mayDeleteOrphan(f) == nil {
			t.Fatal("a copy is deleted without a ground")
		}
		if ground.give(f); mayDeleteOrphan(f) != nil {
			t.Errorf("%s: %v", name, mayDeleteOrphan(f))
		}
		for _, obstacle := range strings.Fields(ground.obstacles) {
			f := withOrphan()
			ground.give(f)
			if obstacles[obstacle](f); mayDeleteOrphan(f) == nil {
				t.Errorf("%s, %s: the copy is deleted", name, obstacle)
			}
		}
	}
}

func TestMemberLeavesOnlyIfTheOthersKeepThePromise(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		leaves bool
	}{
		"three members":           {func(*Facts) {}, true},
		"it is damaged itself":    {func(f *Facts) { f.Members[1].ReadOnlyCauses = wire.ReadOnlyDamaged }, true},
		"another is damaged":      {func(f *Facts) { f.Members[2].ReadOnlyCauses = wire.ReadOnlyDamaged }, false},
		"another lags":            {func(f *Facts) { f.Members[2].InSync = false }, false},
		"another is lost":         {func(f *Facts) { f.Members, f.Volume.Members = f.Members[:2], f.Volume.Members[:2] }, false},
		"the others share a rack": {func(f *Facts) { f.Servers[2].Rack = "1" }, false},
	} {
		f := factsOf("a1 a2 a3", "020", "off")
		f.Volume.Placement.Racks = 1
		c.change(f)
		if err := (&decision{Facts: f}).mayDelete(f.copyOn("s1")); (err == nil) != c.leaves {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// withShardOf adds a shard of another code of 2+1.
func withShardOf(f *Facts, code uint64) *Facts {
	s := f.Shards[0]
	s.Code, s.Parity = code, 1
	f.Shards = append(f.Shards, s)
	return f
}

func TestShardIsDeletedOnlyIfAllGuardsHold(t *testing.T) {
	const retired, recorded = 7, 9
	for name, c := range map[string]struct {
		code    uint64
		change  func(*Facts)
		deleted bool
	}{
		"retired":                           {retired, func(*Facts) {}, true},
		"its list is unknown":               {retired, func(f *Facts) { f.Servers[3].Presence = place.Unknown }, false},
		"too many shards are lost":          {retired, func(f *Facts) { f.Shards = f.Shards[:1] }, false},
		"one server is away":                {retired, func(f *Facts) { withShardOf(f, retired).Missing = 1 }, true},
		"all its readers may be away":       {retired, func(f *Facts) { withShardOf(f, retired).Missing = 2 }, false},
		"its readers may be joining":        {retired, func(f *Facts) { withShardOf(f, retired).Growing = true }, false},
		"its volume is deleted":             {retired, func(f *Facts) { f.Volume, f.Removed = nil, true }, true},
		"the same, before all reports":      {retired, func(f *Facts) { f.Volume, f.Removed, f.Blind = nil, true, true }, false},
		"never encoded":                     {retired, func(f *Facts) { f.Volume.Erasure = nil }, true},
		"never encoded, before all reports": {retired, func(f *Facts) { f.Volume.Erasure, f.Blind = nil, true }, false},
		"a member uses it":                  {retired, func(f *Facts) { f.Members[1].Code = retired }, false},
		"a member is missing":               {retired, dropMember, false},
		"a member lags":                     {retired, func(f *Facts) { f.Members[1].InSync = false }, false},
		"a member is being added":           {retired, func(f *Facts) { f.Memory.Transfer.To = "s2" }, false},
		"a duplicate":                       {recorded, func(*Facts) {}, true},
		"a member has old holders":          {recorded, func(f *Facts) { f.Members[1].Holders++ }, false},
		"a member has not reported":         {recorded, func(f *Facts) { f.Members[1].Reported = false }, false},
		"another shard is lost":             {recorded, func(f *Facts) { f.Shards = f.Shards[:2] }, false},
		"it is about to take over":          {recorded, func(f *Facts) { f.Servers[0].Draining = true }, false},
	} {
		f := codedFacts()
		c.change(f)
		if err := (&decision{Facts: f, record: f.Volume.Coding()}).mayDelete(piece{code: c.code, on: f.Servers[3]}); (err == nil) != c.deleted {
			t.Errorf("%s: %v", name, err)
		}
	}
	f := codedFacts()
	f.Shards = f.Shards[1:]
	if d := (&decision{Facts: f, record: f.Volume.Coding(), Outlook: Outlook{stuck: true}}); d.mayDelete(piece{code: recorded, on: f.Servers[3]}) == nil {
		t.Error("the only intact file of a shard is deleted, to make way for a rebuild")
	}
}

// While a shard is missing, a duplicate of another shard goes only if the rebuild needs its server.
func TestDuplicateShardMakesWayOnlyForARebuild(t *testing.T) {
	f := codedFacts()
	f.Shards = f.Shards[:2]
	goesFrom := func(server int) bool {
		d := &decision{Facts: f, record: f.Volume.Coding(), Outlook: Outlook{stuck: true}}
		return d.mayDelete(piece{code: f.Shards[0].Code, on: f.Servers[server]}) == nil
	}
	if !goesFrom(3) {
		t.Error("the duplicate stays on the only free server")
	}
	if goesFrom(1) {
		t.Error("the duplicate leaves a server that has another shard")
	}
	if f.Servers[3].Draining = true; goesFrom(3) {
		t.Error("the duplicate leaves a server that is drained")
	}
}

func hasStep(f *Facts, action Action) bool {
	return slices.ContainsFunc(Decide(f).Steps, func(s Step) bool { return s.Action == action })
}

// A copy that becomes a member is overwritten, which loses as much as a deletion.
func TestOrphanIsOverwrittenOnlyIfAllGuardsHold(t *testing.T) {
	lacking := func() *Facts {
		f := withOrphan()
		dropMember(f)
		f.LackingSince, f.Servers[0].Up, f.Servers[2].Up = f.Now, true, true
		return f
	}
	ahead := noteOrphan(func(n *Note) { n.Verdict = wire.OrphanAhead })
	for name, obstacle := range map[string]func(*Facts){
		"none":     func(*Facts) {},
		"ahead":    ahead,
		"silent":   func(f *Facts) { f.Orphans[0].Silent = true },
		"newer":    func(f *Facts) { f.Orphans[0].Info.CopyEpoch = 6 },
		"older":    func(f *Facts) { f.Older = true },
		"deserted": func(f *Facts) { f.Deserted = true },
		"lost end": func(f *Facts) { f.Members[0].ReadOnlyCauses = wire.ReadOnlyLostEnd },
	} {
		f := lacking()
		if obstacle(f); hasStep(f, Begin) != (name == "none") {
			t.Errorf("obstacle %s: %+v", name, Decide(f).Steps)
		}
	}
	f := lacking()
	if f.Memory.Transfer = *f.Adopt("s2").Transfer; hasStep(f, Command) {
		t.Error("the copy is filled before it was compared")
	}
	if f.Memory.Transfer.Compared = true; !hasStep(f, Command) {
		t.Error("the copy is not filled")
	}
	if ahead(f); hasStep(f, Command) {
		t.Error("a copy that is ahead is filled")
	}
	f = withOrphan()
	if f.Servers[1].Draining, f.Orphans[0].Info.WholeIn, f.Orphans[0].Info.MaxKey = true, 0, 5; hasStep(f, Begin) {
		t.Error("a drain fills a copy with the blobs of another store")
	}
}

func TestPlainCopyStaysUntilAllShardsAreThere(t *testing.T) {
	f := codedFacts()
	if f.Members[0].Code, f.Shards, f.Servers[2].Presence = 0, f.Shards[:2], place.Away; hasStep(f, Send) {
		t.Errorf("%+v", Decide(f).Steps)
	}
}

// A member that joins during a compaction gets a coded copy, and the other members then become plain.
func TestPlainMemberStaysWhileANewMemberDependsOnMissingShards(t *testing.T) {
	f := codedFacts()
	f.Members, f.Volume.Members = append(f.Members, f.Members[1]), append(f.Volume.Members, "s3")
	f.Members[0].Code, f.Members[1].Code, f.Members[2].Name = 0, 0, "s3"
	leave := func() error { return (&decision{Facts: f, record: f.Volume.Coding()}).mayDelete(f.copyOn("s1")) }
	if err := leave(); err != nil {
		t.Errorf("with all shards: %v", err)
	}
	if f.Shards = f.Shards[:2]; leave() == nil {
		t.Error("the volume is left with one plain copy, and with shards that survive no loss")
	}
	if f.Members[2].Code = 0; leave() != nil {
		t.Errorf("with plain copies only: %v", leave())
	}
}
