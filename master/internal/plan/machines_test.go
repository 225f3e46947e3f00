package plan

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// onMachines is factsOf for one rack. Each letter is a disk of the machine of that name.
func onMachines(disks string, declared int, replication string) *Facts {
	f := factsOf(strings.Repeat("a1 ", len(disks)), replication, "auto")
	var recorded []topology.Location
	for i, s := range f.Servers {
		s.Machine = disks[i : i+1]
		recorded = append(recorded, topology.Location{Name: string(s.Name), DataCenter: s.DataCenter, Rack: s.Rack, Machine: s.Machine})
	}
	f.Machines = topology.CountMachines(recorded, declared)
	return f
}

// encodeOnFirst gives the volume a code whose shards are on the first servers.
func (f *Facts) encodeOnFirst(scheme state.Scheme) *state.Code {
	code := state.Code{ID: 9, Scheme: scheme, Floor: 1 << 20}
	for n, s := range f.Servers[:scheme.Shards()] {
		code.Holders = append(code.Holders, s.Name)
		f.Shards = append(f.Shards, Shard{s.Name, wire.Shard{ID: 7, Code: 9, Number: n}})
	}
	for i := range f.Members {
		m := &f.Members[i]
		m.Code, m.CompactFloor, m.Holders = 9, code.Floor, wire.HashHolders(names(code.Holders))
	}
	f.Volume.Erasure = &state.Erasure{Revision: 1, Sealed: true, Code: code}
	return &f.Volume.Erasure.Code
}

func TestChoiceOfSchemeOnMachines(t *testing.T) {
	for _, c := range []struct {
		disks             string
		declared          int
		replication, want string
		most              int // shards on one machine
	}{
		{"aa", 0, "001", "2+1 needs 3 disks", 0},
		{"aaaa", 0, "001", "3+1", 4},
		{"aaaaaa", 0, "001", "4+2", 6},
		{"aaaaaaaa", 0, "001", "6+2", 8},
		{"abc", 3, "001", "2+1", 1},
		{"abcabc", 3, "001", "4+2", 2},
		{"abaaaabbcc", 3, "001", "4+2", 2},
		{"abcabcabcabc", 3, "001", "4+2", 2},
		{"abcdabcd", 0, "001", "6+2", 2},
		{"abababab", 3, "001", "loss of 1 of the 3 machines", 0},
		{"abababab", 0, "001", "loss of 1 of the 2 machines", 0},
		{"abcabcabc", 3, "002", "loss of 2 of the 3 machines", 0},
	} {
		f := onMachines(c.disks, c.declared, c.replication)
		code, err := f.choose()
		if c.most == 0 && (err == nil || !strings.Contains(err.Error(), c.want)) ||
			c.most > 0 && (err != nil || code.Scheme.String() != c.want || f.heldByMachine(code.Holders)[0] != c.most) {
			t.Errorf("%+v: %s on %s, %v", c, code.Scheme, code.Holders, err)
		}
	}
}

func TestNoSchemeIsChosenWhileDisksJoin(t *testing.T) {
	f := onMachines("aaa", 0, "001")
	if f.Growing = true; len(decideCode(f).Steps) > 0 {
		t.Error("the volume is sealed for the first three disks")
	}
}

func TestShardsLeaveAMachineThatHasTooMany(t *testing.T) {
	for disks, want := range map[string]int{"aaaaaabbcc": 4, "aaabbbcc": 2} {
		f := onMachines(disks, 3, "001")
		code, moves := f.encodeOnFirst(state.Scheme{Data: 4, Parity: 2}), 0
		for n := range code.Holders {
			if to := f.movedTo(code, n); to != nil {
				code.Holders[n], f.Shards[n].On = to.Name, to.Name
				moves++
			}
		}
		if got := f.heldByMachine(code.Holders); moves != want || !slices.Equal(got, []int{2, 2, 2}) {
			t.Errorf("%s: %d moves lead to %v shards on the machines", disks, moves, got)
		}
	}
}

func TestSchemeThatNoLongerFitsIsReplaced(t *testing.T) {
	for _, scheme := range []state.Scheme{{Data: 3, Parity: 1}, {Data: 6, Parity: 2}} {
		f := onMachines("aaaaaaaabbcc", 3, "001")
		f.encodeOnFirst(scheme)
		o := decideCode(f)
		if next, err := f.choose(); len(o.Steps) != 1 || o.Steps[0].Action != Compact || err != nil || next.Scheme.String() != "4+2" {
			t.Errorf("%s: %+v, then %s, %v", scheme, o, next.Scheme, err)
		}
	}
}

func TestLostShardStaysOffMachinesThatHaveTheirShare(t *testing.T) {
	f := onMachines("abcabcab", 3, "001")
	code := f.encodeOnFirst(state.Scheme{Data: 4, Parity: 2})
	f.Servers[5].Presence, f.Shards = place.Gone, f.Shards[:5]
	if to, err := f.placesForShard(code, 5); err == nil {
		t.Errorf("the machine %s gets a third shard", to[0].Machine)
	}
}

func TestWhatAVolumeSurvives(t *testing.T) {
	coded := func(f *Facts) { f.encodeOnFirst(state.Scheme{Data: 4, Parity: 2}) }
	for name, c := range map[string]struct {
		disks, replication string
		change             func(*Facts)
		machines, servers  int
	}{
		"copies on one machine":  {"aa", "001", func(*Facts) {}, 0, 1},
		"copies on two machines": {"ab", "001", func(*Facts) {}, 1, 1},
		"a copy lags":            {"ab", "001", func(f *Facts) { f.Members[1].InSync = false }, 0, 0},
		"no copy":                {"a", "000", func(f *Facts) { f.Members[0].Reported = false }, -1, -1},
		"coded":                  {"abcabc", "002", coded, 1, 2},
		"coded on one machine":   {"aaaaaa", "002", coded, 0, 2},
		"two indexes":            {"abcabc", "001", coded, 1, 1},
		"indexes on one machine": {"aabbcc", "001", coded, 0, 1},
		"a damaged shard":        {"abcabc", "002", func(f *Facts) { coded(f); f.Shards[0].Damaged = true }, 0, 1},
		"too few shards":         {"abcabc", "002", func(f *Facts) { coded(f); f.Shards = f.Shards[:3] }, -1, -1},
		"a plain copy is left":   {"abcabc", "002", func(f *Facts) { coded(f); f.Shards, f.Members[0].Code = nil, 0 }, 0, 0},
	} {
		f := onMachines(c.disks, 0, c.replication)
		c.change(f)
		if machines, servers := f.survives(); machines != c.machines || servers != c.servers {
			t.Errorf("%s: survives %d machines or %d servers, want %d and %d", name, machines, servers, c.machines, c.servers)
		}
	}
}

// The keeper of a split server reports before the disk that has the shard.
func TestNoShardIsRebuiltWhileDisksJoin(t *testing.T) {
	f := onMachines("aaaa", 0, "001")
	f.encodeOnFirst(state.Scheme{Data: 3, Parity: 1})
	f.Shards = f.Shards[1:]
	for _, f.Growing = range []bool{false, true} {
		if steps := decideCode(f).Steps; (len(steps) == 0) != f.Growing {
			t.Errorf("growing is %v: %+v", f.Growing, steps)
		}
	}
}

// heldByMachine returns how many of some servers each machine has, in descending order.
func (f *Facts) heldByMachine(servers []state.ServerID) []int {
	held := map[place.Machine]int{}
	for _, name := range servers {
		held[f.Server(name).MachineOf()]++
	}
	return slices.SortedFunc(maps.Values(held), func(a, b int) int { return b - a })
}
