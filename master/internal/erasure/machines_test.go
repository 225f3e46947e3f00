package erasure

import (
	"slices"
	"strings"
	"testing"

	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// onMachines is factsOf for one rack. Each letter is a disk of the machine of that name.
func onMachines(disks string, declared int, replication string) *facts {
	f := factsOf(strings.Repeat("a1 ", len(disks)), replication, "auto")
	var recorded []topology.Location
	for i, s := range f.servers {
		s.machine = disks[i : i+1]
		recorded = append(recorded, topology.Location{Name: string(s.name), DataCenter: s.dataCenter, Rack: s.rack, Machine: s.machine})
	}
	f.machines = topology.CountMachines(recorded, declared)
	return f
}

// encodeOnFirst gives the volume a code whose shards are on the first servers.
func (f *facts) encodeOnFirst(scheme state.Scheme) *state.Code {
	code := state.Code{ID: 9, Scheme: scheme, Floor: 1 << 20}
	for n, s := range f.servers[:scheme.Shards()] {
		code.Holders = append(code.Holders, s.name)
		f.shards = append(f.shards, shard{s.name, wire.Shard{ID: 7, Code: 9, Number: n}})
	}
	for i := range f.members {
		m := &f.members[i]
		m.Code, m.CompactFloor, m.Holders = 9, code.Floor, wire.HashHolders(names(code.Holders))
	}
	f.volume.Erasure = &state.Erasure{Revision: 1, Sealed: true, Code: code}
	return &f.volume.Erasure.Code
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
			c.most > 0 && (err != nil || code.Scheme.String() != c.want || f.fullestFirst(code.Holders)[0] != c.most) {
			t.Errorf("%+v: %s on %s, %v", c, code.Scheme, code.Holders, err)
		}
	}
}

func TestNoSchemeIsChosenWhileDisksJoin(t *testing.T) {
	f := onMachines("aaa", 0, "001")
	if f.growing = true; len(decide(f).steps) > 0 {
		t.Error("the volume is sealed for the first three disks")
	}
}

func TestShardsLeaveAMachineThatHasTooMany(t *testing.T) {
	for disks, want := range map[string]int{"aaaaaabbcc": 4, "aaabbbcc": 2} {
		f := onMachines(disks, 3, "001")
		code, moves := f.encodeOnFirst(state.Scheme{Data: 4, Parity: 2}), 0
		for n := range code.Holders {
			if to := f.movedTo(code, n); to != nil {
				code.Holders[n], f.shards[n].on = to.name, to.name
				moves++
			}
		}
		if got := f.fullestFirst(code.Holders); moves != want || !slices.Equal(got, []int{2, 2, 2}) {
			t.Errorf("%s: %d moves lead to %v shards on the machines", disks, moves, got)
		}
	}
}

func TestSchemeThatNoLongerFitsIsReplaced(t *testing.T) {
	for _, scheme := range []state.Scheme{{Data: 3, Parity: 1}, {Data: 6, Parity: 2}} {
		f := onMachines("aaaaaaaabbcc", 3, "001")
		f.encodeOnFirst(scheme)
		o := decide(f)
		if next, err := f.choose(); len(o.steps) != 1 || o.steps[0].action != compact || err != nil || next.Scheme.String() != "4+2" {
			t.Errorf("%s: %+v, then %s, %v", scheme, o, next.Scheme, err)
		}
	}
}

func TestLostShardStaysOffMachinesThatHaveTheirShare(t *testing.T) {
	f := onMachines("abcabcab", 3, "001")
	code := f.encodeOnFirst(state.Scheme{Data: 4, Parity: 2})
	f.servers[5].presence, f.shards = gone, f.shards[:5]
	if to := f.target(code, 5); to != nil {
		t.Errorf("the machine %s gets a third shard", to.machine)
	}
}

func TestWhatAVolumeSurvives(t *testing.T) {
	coded := func(f *facts) { f.encodeOnFirst(state.Scheme{Data: 4, Parity: 2}) }
	for name, c := range map[string]struct {
		disks, replication string
		change             func(*facts)
		machines, servers  int
	}{
		"copies on one machine":  {"aa", "001", func(*facts) {}, 0, 1},
		"copies on two machines": {"ab", "001", func(*facts) {}, 1, 1},
		"a copy lags":            {"ab", "001", func(f *facts) { f.members[1].InSync = false }, 0, 0},
		"no copy":                {"a", "000", func(f *facts) { f.members[0].reported = false }, -1, -1},
		"coded":                  {"abcabc", "002", coded, 1, 2},
		"coded on one machine":   {"aaaaaa", "002", coded, 0, 2},
		"two indexes":            {"abcabc", "001", coded, 1, 1},
		"indexes on one machine": {"aabbcc", "001", coded, 0, 1},
		"a damaged shard":        {"abcabc", "002", func(f *facts) { coded(f); f.shards[0].Damaged = true }, 0, 1},
		"too few shards":         {"abcabc", "002", func(f *facts) { coded(f); f.shards = f.shards[:3] }, -1, -1},
		"a plain copy is left":   {"abcabc", "002", func(f *facts) { coded(f); f.shards, f.members[0].Code = nil, 0 }, 0, 0},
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
	f.shards = f.shards[1:]
	for _, f.growing = range []bool{false, true} {
		if steps := decide(f).steps; (len(steps) == 0) != f.growing {
			t.Errorf("growing is %v: %+v", f.growing, steps)
		}
	}
}
