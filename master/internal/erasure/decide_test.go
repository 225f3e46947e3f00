package erasure

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/state"
)

// factsOf returns a quiet volume on the first servers. Each place is a data center and a rack. A third letter says that the server is
// away, gone, old, draining or full.
func factsOf(places, replication, policy string) *facts {
	f := &facts{cluster: &cluster{byName: map[state.ServerID]*server{}, now: time.Unix(1e9, 0), after: time.Hour, sizeLimitBytes: 1 << 30,
		garbageThreshold: 0.3}, id: 7, turn: true, mayExpand: true, newCode: 1,
		volume: &state.Volume{ID: 7, Layout: state.Layout{DiskVersion: 3}, State: state.Writable, Epoch: 1, Group: state.Group{Primary: "s0"}}}
	f.flag, _ = state.ParsePolicy(policy)
	f.volume.Placement, _ = blob.ParsePlacement(replication)
	for i, at := range strings.Fields(places) {
		name, how := state.ServerID(fmt.Sprint("s", i)), at[2:]
		s := &server{name: name, address: string(name), dataCenter: at[:1], rack: at[1:2], presence: ready, codes: how != "o", draining: how == "d",
			freeSlot: true, free: space.Free{Spare: 1 << 32, Work: 1 << 32, Volume: 1 << 30}}
		switch how {
		case "a":
			s.presence = away
		case "g":
			s.presence = gone
		case "f":
			s.free.Spare, s.free.Work = 1000, 1000
		}
		f.servers, f.byName[name] = append(f.servers, s), s
		if i < f.volume.Copies() {
			f.volume.Members = append(f.volume.Members, name)
			f.members = append(f.members, member{name, true, wire.VolumeInfo{SizeBytes: 1 << 20, FileCount: 5, CopyEpoch: 1, InSync: true}})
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
		if err == nil && c.replication < "010" && !slices.Contains(f.volume.Members, code.Holders[0]) {
			t.Errorf("%+v: no member has the first data shard: %s", c, code.Holders)
		}
	}
}

func TestWhichVolumesAreSealed(t *testing.T) {
	recent := func(f *facts) { f.members[1].ModifiedAtSecond = f.now.Unix() - 3599 }
	for name, c := range map[string]struct {
		change func(*facts)
		sealed bool
	}{
		"quiet":          {func(*facts) {}, true},
		"written lately": {recent, false},
		"a wrong clock":  {func(f *facts) { f.members[1].ModifiedAtSecond = f.now.AddDate(10, 0, 0).Unix() }, true},
		"full":           {func(f *facts) { recent(f); f.members[0].SizeBytes = 1 << 30 }, true},
		"wished":         {func(f *facts) { recent(f); f.volume.Erasure = &state.Erasure{Wish: f.flag} }, true},
		"no slot is free": {func(f *facts) {
			f.servers[0].freeSlot, f.servers[1].freeSlot, f.servers[2].freeSlot = false, false, false
		}, false},
		"empty":            {func(f *facts) { f.members[0].FileCount, f.members[1].FileCount = 0, 0 }, false},
		"nearly empty":     {func(f *facts) { f.members[0].LogLength, f.members[1].LogLength = 1<<23, 1<<23 }, false},
		"its policy":       {func(f *facts) { f.policies = map[string]state.Policy{"": {Mode: state.Off}} }, false},
		"an old member":    {func(f *facts) { f.servers[1].codes = false }, false},
		"not in sync":      {func(f *facts) { f.members[1].CopyEpoch = 0 }, false},
		"damaged":          {func(f *facts) { f.members[1].ReadOnlyReason = "damaged" }, false},
		"not its turn":     {func(f *facts) { f.turn = false }, false},
		"an older version": {func(f *facts) { f.volume.DiskVersion = 2 }, false},
	} {
		f := factsOf("a1 a1 a1 a1", "001", "auto")
		c.change(f)
		if o := decide(f); (len(o.steps) == 1 && o.steps[0].change.Erasure.Sealed) != c.sealed {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

// codedFacts returns a volume with a whole code of 2+1 on the first three of four servers.
func codedFacts() *facts {
	f := factsOf("a1 a1 a1 a1", "001", "off")
	code := state.Code{ID: 9, Scheme: state.Scheme{Data: 2, Parity: 1}, Floor: 1 << 20, Revision: 1, Holders: []state.ServerID{"s0", "s1", "s2"}}
	f.volume.Erasure = &state.Erasure{Revision: 1, Sealed: true, Code: code}
	for i := range f.members {
		m := &f.members[i]
		m.Code, m.CompactFloor, m.CompactRevision, m.ShardedBytes, m.Holders = 9, code.Floor, 1, 1<<20, wire.HashHolders(names(code.Holders))
	}
	for n, on := range code.Holders {
		f.shards = append(f.shards, shard{on, wire.Shard{ID: 7, Code: 9, Number: n, Data: 2, Parity: 1, Bytes: 1 << 19}})
	}
	return f
}

func TestStepsOfACodedVolume(t *testing.T) {
	lose := func(p presence) func(*facts) {
		return func(f *facts) { f.shards, f.servers[2].presence = f.shards[:2], p }
	}
	// The code was chosen while the fourth server was missing.
	weak := func(fourth presence) func(*facts) {
		return func(f *facts) {
			f.flag.Mode, f.volume.Erasure.Code.ID, f.members[0].Code, f.members[1].Code, f.servers[3].presence = state.Auto, 8, 8, 8, fourth
			for i := range f.shards {
				f.shards[i].Code = 8
			}
		}
	}
	full := func(garbage uint64, free int64) func(*facts) {
		return func(f *facts) {
			f.members[0].DeletedByteCount, f.members[1].DeletedByteCount, f.alone = garbage, garbage, true
			for _, s := range f.servers {
				s.free.Spare, s.free.Work = -1<<16, free
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*facts)
		want   string
	}{
		"whole":                     {func(*facts) {}, ""},
		"auto would choose 3+1":     {func(f *facts) { f.flag.Mode = state.Auto }, ""},
		"a missing server is back":  {weak(ready), "compacting it for the scheme 3+1"},
		"it is still missing":       {weak(gone), ""},
		"full, a fifth is garbage":  {full(1<<20/5, 1<<20), "vacuuming it"},
		"full, one blob is garbage": {full(1000, 1<<20), ""},
		"full, and no reserve":      {full(1<<20/5, 1<<19), ""},
		"full before the members use the code": {func(f *facts) {
			full(1<<20/5, 1<<19)(f)
			f.members[0].Code, f.members[1].Code = 0, 0
		}, "replacing the copy on s0 by the shards"},
		"a member has no reserve": {func(f *facts) { full(1<<20/5, 1<<20)(f); f.servers[0].free.Work = 0 },
			"moving its index from s0 to a disk with space for a vacuum"},
		"the store takes nothing": {func(f *facts) { full(1<<20/100, 1<<20)(f); f.refusing = true }, "vacuuming it"},
		"a holder is drained, and no other server is left": {func(f *facts) {
			f.servers[2].draining, f.servers[3].presence = true, gone
		}, ""},
		"nearly empty":           {func(f *facts) { f.members[0].LogLength, f.members[1].LogLength = 1<<23, 1<<23 }, "compacting it, because it is nearly empty"},
		"a holder is away":       {lose(away), ""},
		"a list is unknown":      {lose(unknown), ""},
		"a holder is gone":       {lose(gone), "rebuilding shard 2 on s3"},
		"a holder is empty":      {lose(ready), "rebuilding shard 2 on s2"},
		"a shard is damaged":     {func(f *facts) { f.shards[1].Damaged = true }, "rebuilding shard 1 on s1"},
		"too many are lost":      {func(f *facts) { f.shards = f.shards[:2]; f.shards[1].Code = 8 }, ""},
		"garbage":                {func(f *facts) { f.members[0].DeletedByteCount = 1 << 19 }, "vacuuming it"},
		"garbage, others wait":   {func(f *facts) { f.members[0].DeletedByteCount, f.mayExpand = 1<<19, false }, ""},
		"a long tail":            {func(f *facts) { f.members[0].SizeBytes = 3 << 20 }, "compacting it, because much was written since its encoding"},
		"the volume is unknown":  {func(f *facts) { f.volume, f.members = nil, nil }, ""},
		"the volume was removed": {func(f *facts) { f.volume, f.members, f.removed = nil, nil, true }, "deleting an unused shard on s0"},
	} {
		f := codedFacts()
		c.change(f)
		if o := decide(f); (len(o.steps) == 0) != (c.want == "") || len(o.steps) > 0 && o.steps[0].doing != c.want {
			t.Errorf("%s: %+v", name, o)
		}
	}
}
