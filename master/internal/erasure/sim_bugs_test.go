package erasure

import (
	"slices"
	"testing"

	"weed/internal/test/thin"
	"weed/internal/wire"
	"weed/master/state"
)

// plantedBugs each break one rule. Most do so by falsifying the facts that the rule rests on.
var plantedBugs = map[string]func(*facts) outlook{
	"a code is recorded without a proof": func(f *facts) outlook {
		if d := f.memory.draft; d != nil && d.built {
			d.proven = true
		}
		return decide(f)
	},
	"a draft is used before it is on record": func(f *facts) outlook {
		if d := f.memory.draft; d != nil && d.proven && f.members[0].Code == 0 {
			return outlook{steps: []step{{action: send, server: f.members[0].name, doing: "using", order: (&decision{facts: f}).order(wire.StepUse, &d.code)}}}
		}
		return decide(f)
	},
	"a code is retired when one member has left it": func(f *facts) outlook {
		code := f.volume.Coding().Code
		if left := f.first(func(m *member) bool { return m.reported && m.Code == 0 && !m.in(&code) }); left != nil {
			for i := range f.members {
				f.members[i].VolumeInfo = left.VolumeInfo
			}
		}
		return decide(f)
	},
	"a code is retired without a compaction": func(f *facts) outlook {
		o := decide(f)
		if v := f.volume; v.Coding().Code.ID != 0 && f.all(func(m *member) bool { return m.Code == 0 }) && slices.ContainsFunc(o.steps, isCompaction) {
			record := v.Coding()
			record.Code = state.Code{Scheme: record.Code.Scheme}
			return outlook{steps: []step{{action: write, change: v.ChangeErasure(record), doing: "retiring"}}}
		}
		return o
	},
	"a code is retired while a new member is seeded": func(f *facts) outlook {
		f.copying = false
		return decide(f)
	},
	"a duplicate is deleted before the members know the new holder": func(f *facts) outlook {
		knowing := *f
		knowing.members = slices.Clone(f.members)
		for i := range knowing.members {
			knowing.members[i].Holders = wire.HashHolders(names(f.volume.Coding().Code.Holders))
		}
		if o := decide(&knowing); len(o.steps) > 0 && o.steps[0].order.Step == wire.StepDelete {
			return o
		}
		return decide(f)
	},
	"unrecorded shards are deleted although a member reads them": func(f *facts) outlook {
		for i := range f.members {
			if m := &f.members[i]; m.Code != f.volume.Coding().Code.ID {
				m.Code = 0
			}
		}
		return decide(f)
	},
	"two shards go to one server": func(f *facts) outlook {
		o := decide(f)
		if len(o.steps) > 0 && o.steps[0].begins != nil {
			o.steps[0].begins.code.Holders[1] = o.steps[0].begins.code.Holders[0]
		}
		return o
	},
	"racks are ignored": func(f *facts) outlook {
		for _, s := range f.servers {
			s.rack = string(s.name)
		}
		return decide(f)
	},
	"the shards of two attempts are mixed": func(f *facts) outlook {
		f.newCode = 3
		return decide(f)
	},
	"the index keeps too few members": func(f *facts) outlook {
		o := decide(f)
		o.steps = slices.DeleteFunc(o.steps, func(s step) bool { return s.action == write && s.change.Request.Copies() > s.change.Wanted.Copies() })
		return o
	},
}

// firstSeeds lets the search for a rare bug begin where the bug was last found. That only saves time.
var firstSeeds = map[string]uint64{"a draft is used before it is on record": 141, "a code is retired while a new member is seeded": 694}

func TestSimulatorFindsPlantedBugs(t *testing.T) {
	thin.Omit(t)
	for name, buggy := range plantedBugs {
		t.Run(name, func(t *testing.T) {
			for seed := firstSeeds[name]; seed < 5000; seed++ {
				if err := newSim(seed, buggy, map[string]int{}).run(); err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("the bug is not found")
		})
	}
}
