package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// factsOf returns a quiet volume on the first servers. Each place is a data center and a rack. A third letter says that the server is
// away, gone, old, draining or full.
func factsOf(places, replication, policy string) *Facts {
	f := &Facts{Cluster: &Cluster{Now: time.Unix(1e9, 0), After: time.Hour, Map: place.Map{ByName: map[state.ServerID]*place.Server{}, SizeLimitBytes: 1 << 30},
		GarbageThreshold: 0.3}, ID: 7, Turn: true, MayExpand: true, NewCode: 1,
		Volume: &state.Volume{ID: 7, Layout: state.Layout{DiskVersion: 3}, State: state.Writable, Epoch: 1, Group: state.Group{Primary: "s0"}}}
	f.Flag, _ = state.ParsePolicy(policy)
	f.Volume.Placement, _ = blob.ParsePlacement(replication)
	for i, at := range strings.Fields(places) {
		name, how := state.ServerID(fmt.Sprint("s", i)), at[2:]
		s := &place.Server{Name: name, Address: string(name), DataCenter: at[:1], Rack: at[1:2], Presence: place.Ready, Codes: how != "o", Draining: how == "d",
			FreeSlots: 1, Free: space.Free{Spare: 1 << 32, Work: 1 << 32, Volume: 1 << 30}}
		switch how {
		case "a":
			s.Presence = place.Away
		case "g":
			s.Presence = place.Gone
		case "f":
			s.Free.Spare, s.Free.Work = 1000, 1000
		}
		f.Servers, f.ByName[name] = append(f.Servers, s), s
		if i < f.Volume.Copies() {
			f.Volume.Members = append(f.Volume.Members, name)
			f.Members = append(f.Members, Member{name, true, wire.VolumeInfo{SizeBytes: 1 << 20, FileCount: 5, CopyEpoch: 1, InSync: true}})
		}
	}
	return f
}

func TestChoiceOfScheme(t *testing.T) {
	for _, c := range []struct{ places, replication, policy, want string }{
		{"a1 a1", "001", "auto", "2+1 needs 3 volume servers"},
		{"a1 a1 a1", "001", "auto", "2+1"},
		{"a1 a1 a1", "000", "auto", "2+1"},
		{"a1 a1 a1", "002", "auto", "2+2 needs 4 volume servers"},
		{"a1 a1 a1 a1", "002", "auto", "2+2"},
		{"a1 a1 a1 a1 a1", "001", "auto", "3+1"},
		{"a1 a1 a1 a1 a1", "002", "auto", "3+2"},
		{"a1 a1 a1 a1 a1 a1", "001", "auto", "4+2"},
		{"a1 a1 a1 a1 a1 a1 a1", "002", "auto", "4+2"},
		{"a1 a1 a1 a1 a1 a1 a1 a1", "001", "auto", "6+2"},
		{"a1 a1 a1 a1 a1 a1 a1", "003", "auto", "4+3"},
		{"a1 a1 a1 a1 a1 a1a", "001", "auto", "is down"},
		{"a1 a1 a1 a1 a1 a1a a1", "001", "auto", "4+2"},
		{"a1 a1 a1 a1 a1 a1g", "001", "auto", "3+1"},
		{"a1 a1 a1 a1o a1d a1f", "001", "auto", "2+1"},
		{"a1 a1 a1 b1 b1 b1", "001", "auto", "2+1"},
		{"a1 a2 a1 a2 a1 a2", "010", "auto", "may hold at most 1"},
		{"a1 a2 a3 a1 a2 a3", "010", "auto", "4+2"},
		{"a1 a2 a3 a1 a1 a1", "010", "auto", "2+1"},
		{"a1 b1 a1 b1", "100", "auto", "may hold at most 1"},
		{"a1 b1 c1", "100", "auto", "2+1"},
		{"a1 a1 a1 a1", "002", "3+1", "more parity shards"},
		{"a1 a1 a1 a1", "001", "4+2", "4+2 needs 6 volume servers"},
		{"a1 a1 a1 a1", "001", "2+2", "2+2"},
	} {
		f := factsOf(c.places, c.replication, c.policy)
		code, err := f.choose()
		if err != nil && (len(c.want) == 3 || !strings.Contains(err.Error(), c.want)) || err == nil && code.Scheme.String() != c.want {
			t.Errorf("%+v: %s, %v", c, code.Scheme, err)
		}
		if err == nil && c.replication < "010" && !slices.Contains(f.Volume.Members, code.Holders[0]) {
			t.Errorf("%+v: no member has the first data shard: %s", c, code.Holders)
		}
	}
}

func TestWhichVolumesAreSealed(t *testing.T) {
	recent := func(f *Facts) { f.Members[1].ModifiedAtSecond = f.Now.Unix() - 3599 }
	for name, c := range map[string]struct {
		change func(*Facts)
		sealed bool
	}{
		"quiet":          {func(*Facts) {}, true},
		"written lately": {recent, false},
		"a wrong clock":  {func(f *Facts) { f.Members[1].ModifiedAtSecond = f.Now.AddDate(10, 0, 0).Unix() }, true},
		"full":           {func(f *Facts) { recent(f); f.Members[0].SizeBytes = 1 << 30 }, true},
		"wished":         {func(f *Facts) { recent(f); f.Volume.Erasure = &state.Erasure{Wish: f.Flag} }, true},
		"no slot is free": {func(f *Facts) {
			f.Servers[0].FreeSlots, f.Servers[1].FreeSlots, f.Servers[2].FreeSlots = 0, 0, 0
		}, false},
		"empty":            {func(f *Facts) { f.Members[0].FileCount, f.Members[1].FileCount = 0, 0 }, false},
		"nearly empty":     {func(f *Facts) { f.Members[0].LogLength, f.Members[1].LogLength = 1<<23, 1<<23 }, false},
		"its policy":       {func(f *Facts) { f.Policies = map[string]state.Policy{"": {Mode: state.Off}} }, false},
		"an old member":    {func(f *Facts) { f.Servers[1].Codes = false }, false},
		"not in sync":      {func(f *Facts) { f.Members[1].CopyEpoch = 0 }, false},
		"damaged":          {func(f *Facts) { f.Members[1].ReadOnlyReason = "damaged" }, false},
		"not its turn":     {func(f *Facts) { f.Turn = false }, false},
		"an older version": {func(f *Facts) { f.Volume.DiskVersion = 2 }, false},
	} {
		f := factsOf("a1 a1 a1 a1", "001", "auto")
		c.change(f)
		if o := decideCode(f); (len(o.Steps) == 1 && o.Steps[0].Change.Erasure.Sealed) != c.sealed {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

// codedFacts returns a volume with a whole code of 2+1 on the first three of four servers.
func codedFacts() *Facts {
	f := factsOf("a1 a1 a1 a1", "001", "off")
	code := state.Code{ID: 9, Scheme: state.Scheme{Data: 2, Parity: 1}, Floor: 1 << 20, Revision: 1, Holders: []state.ServerID{"s0", "s1", "s2"}}
	f.Volume.Erasure = &state.Erasure{Revision: 1, Sealed: true, Code: code}
	for i := range f.Members {
		m := &f.Members[i]
		m.Code, m.CompactFloor, m.CompactRevision, m.ShardedBytes, m.Holders = 9, code.Floor, 1, 1<<20, wire.HashHolders(names(code.Holders))
	}
	for n, on := range code.Holders {
		f.Shards = append(f.Shards, Shard{on, wire.Shard{ID: 7, Code: 9, Number: n, Data: 2, Parity: 1, Bytes: 1 << 19}})
	}
	return f
}

func TestStepsOfACodedVolume(t *testing.T) {
	lose := func(p place.Presence) func(*Facts) {
		return func(f *Facts) { f.Shards, f.Servers[2].Presence = f.Shards[:2], p }
	}
	// The code was chosen while the fourth server was missing.
	weak := func(fourth place.Presence) func(*Facts) {
		return func(f *Facts) {
			f.Flag.Mode, f.Volume.Erasure.Code.ID, f.Members[0].Code, f.Members[1].Code, f.Servers[3].Presence = state.Auto, 8, 8, 8, fourth
			for i := range f.Shards {
				f.Shards[i].Code = 8
			}
		}
	}
	full := func(garbage uint64, free int64) func(*Facts) {
		return func(f *Facts) {
			f.Members[0].DeletedByteCount, f.Members[1].DeletedByteCount, f.Alone = garbage, garbage, true
			for _, s := range f.Servers {
				s.Free.Spare, s.Free.Work = -1<<16, free
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*Facts)
		want   string
	}{
		"whole":                     {func(*Facts) {}, ""},
		"auto would choose 3+1":     {func(f *Facts) { f.Flag.Mode = state.Auto }, ""},
		"a missing server is back":  {weak(place.Ready), "compacting it for the scheme 3+1"},
		"it is still missing":       {weak(place.Gone), ""},
		"full, a fifth is garbage":  {full(1<<20/5, 1<<20), "vacuuming it"},
		"full, one blob is garbage": {full(1000, 1<<20), ""},
		"full, and no reserve":      {full(1<<20/5, 1<<19), ""},
		"full before the members use the code": {func(f *Facts) {
			full(1<<20/5, 1<<19)(f)
			f.Members[0].Code, f.Members[1].Code = 0, 0
		}, "replacing the copy on s0 by the shards"},
		"a member has no reserve": {func(f *Facts) { full(1<<20/5, 1<<20)(f); f.Servers[0].Free.Work = 0 },
			"moving its index from s0 to a disk with space for a vacuum"},
		"the store takes nothing": {func(f *Facts) { full(1<<20/100, 1<<20)(f); f.Refusing = true }, "vacuuming it"},
		"a holder is drained, and no other server is left": {func(f *Facts) {
			f.Servers[2].Draining, f.Servers[3].Presence = true, place.Gone
		}, ""},
		"nearly empty":          {func(f *Facts) { f.Members[0].LogLength, f.Members[1].LogLength = 1<<23, 1<<23 }, "compacting it, because it is nearly empty"},
		"a holder is away":      {lose(place.Away), ""},
		"a list is unknown":     {lose(place.Unknown), ""},
		"a holder is gone":      {lose(place.Gone), "rebuilding shard 2 on s3"},
		"a holder is empty":     {lose(place.Ready), "rebuilding shard 2 on s2"},
		"a shard is damaged":    {func(f *Facts) { f.Shards[1].Damaged = true }, "rebuilding shard 1 on s1"},
		"too many are lost":     {func(f *Facts) { f.Shards = f.Shards[:2]; f.Shards[1].Code = 8 }, ""},
		"garbage":               {func(f *Facts) { f.Members[0].DeletedByteCount = 1 << 19 }, "vacuuming it"},
		"garbage, others wait":  {func(f *Facts) { f.Members[0].DeletedByteCount, f.MayExpand = 1<<19, false }, ""},
		"a long tail":           {func(f *Facts) { f.Members[0].SizeBytes = 3 << 20 }, "compacting it, because much was written since its encoding"},
		"the volume is unknown": {func(f *Facts) { f.Volume, f.Members = nil, nil }, ""},
		"another volume had the removed id": {func(f *Facts) {
			f.Volume, f.Members, f.Removed = nil, nil, true
			f.Orphans = []topology.Stray{{At: &topology.Location{Name: "s3"}, Info: wire.VolumeInfo{Code: f.Shards[0].Code}}}
		}, ""},
		"another volume has the id, and may be away": {func(f *Facts) {
			f.Volume.Erasure, f.Members[0].Code, f.Members[1].Code, f.Flag, f.Depleted = nil, 0, 0, state.Policy{}, true
		}, ""},
		"all copies of another volume with the removed id may be away": {func(f *Facts) {
			f.Volume, f.Members, f.Removed, f.Missing = nil, nil, true, 2
		}, ""},
		"no copy is left that reads the shards": {func(f *Facts) {
			f.Volume.Erasure, f.Members[0].Code, f.Members[1].Code, f.Flag = nil, 0, 0, state.Policy{}
		}, "deleting an unused shard on s0"},
		"the volume was removed": {func(f *Facts) { f.Volume, f.Members, f.Removed = nil, nil, true }, "deleting an unused shard on s0"},
	} {
		f := codedFacts()
		c.change(f)
		if o := decideCode(f); (len(o.Steps) == 0) != (c.want == "") || len(o.Steps) > 0 && o.Steps[0].Doing != c.want {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

// decideCode is Decide without the steps for the copies.
func decideCode(f *Facts) Outlook {
	d := &decision{Facts: f, record: f.Volume.Coding()}
	d.tendCode()
	return d.Outlook
}

// Three plain copies survive more than their shards of 2+1, and three servers have no place for 2+2.
func TestUnusableShardsAreGivenUpOnlyIfAllGuardsHold(t *testing.T) {
	for obstacle, change := range map[string]func(*Facts){
		"":                          func(f *Facts) { f.Servers[2].Free.Spare = 1000 }, // a plain copy needs no further space
		"all members use them":      func(f *Facts) { useCode(f.Members) },
		"a copy needs the reserve":  func(f *Facts) { useCode(f.Members[:1]); f.Servers[0].Free.Spare = 1000 },
		"too few shards are intact": func(f *Facts) { useCode(f.Members[:1]); f.Shards = f.Shards[:1] },
		"disks are joining":         func(f *Facts) { f.Growing = true },
		"the store is nearly full":  func(f *Facts) { f.Tight = true },
		"a shard is being rebuilt":  func(f *Facts) { f.Shards[1].Damaged, f.Memory.Vacuum = true, true },
	} {
		for switched := range 3 {
			f, coded := factsOf("a1 a1 a1", "002", "auto"), codedFacts()
			f.Volume.Erasure, f.Shards = coded.Volume.Erasure, coded.Shards
			for i := range f.Members {
				f.Members[i].CompactFloor, f.Members[i].CompactRevision = 1<<20, 1
			}
			useCode(f.Members[:switched])
			change(f)
			o := decideCode(f)
			if slices.ContainsFunc(o.Steps, func(s Step) bool { return s.Doing == "giving up shards that survive less than its copies" }) != (obstacle == "") {
				t.Errorf("with %d coded members and the obstacle %q: %+v", switched, obstacle, o)
			}
		}
	}
}

func useCode(members Members) {
	for i := range members {
		members[i].VolumeInfo = codedFacts().Members[0].VolumeInfo
	}
}
