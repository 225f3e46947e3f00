package plan

import (
	"slices"
	"testing"

	"weed/internal/test/thin"
	"weed/internal/wire"
	"weed/master/state"
)

// plantedBugs each break one rule. Most do so by falsifying the facts that the rule rests on.
var plantedBugs = map[string]func(*Facts) Outlook{
	"a code is recorded without a proof": func(f *Facts) Outlook {
		if d := f.Memory.Draft; d != nil && d.built {
			d.proven = true
		}
		return decideCode(f)
	},
	"a draft is used before it is on record": func(f *Facts) Outlook {
		if d := f.Memory.Draft; d != nil && d.proven && f.Members[0].Code == 0 {
			return Outlook{Steps: []Step{{Action: Send, Server: f.Members[0].Name, Doing: "using", Order: (&decision{Facts: f}).order(wire.StepUse, &d.code)}}}
		}
		return decideCode(f)
	},
	"a code is retired when one member has left it": func(f *Facts) Outlook {
		code := f.Volume.Coding().Code
		if left := f.first(func(m *Member) bool { return m.Reported && m.Code == 0 && !m.in(&code) }); left != nil {
			for i := range f.Members {
				f.Members[i].VolumeInfo = left.VolumeInfo
			}
		}
		return decideCode(f)
	},
	"a code is retired without a compaction": func(f *Facts) Outlook {
		o := decideCode(f)
		if v := f.Volume; v.Coding().Code.ID != 0 && f.all(func(m *Member) bool { return m.Code == 0 }) && slices.ContainsFunc(o.Steps, IsCompaction) {
			record := v.Coding()
			record.Code = state.Code{Scheme: record.Code.Scheme}
			return Outlook{Steps: []Step{{Action: Write, Change: v.ChangeErasure(record), Doing: "retiring"}}}
		}
		return o
	},
	"a code is retired while a new member is seeded": func(f *Facts) Outlook {
		f.Memory.Transfer.To = ""
		return decideCode(f)
	},
	"a duplicate is deleted before the members know the new holder": func(f *Facts) Outlook {
		knowing := *f
		knowing.Members = slices.Clone(f.Members)
		for i := range knowing.Members {
			knowing.Members[i].Holders = wire.HashHolders(names(f.Volume.Coding().Code.Holders))
		}
		if o := decideCode(&knowing); len(o.Steps) > 0 && o.Steps[0].Order.Step == wire.StepDelete {
			return o
		}
		return decideCode(f)
	},
	"unrecorded shards are deleted although a member reads them": func(f *Facts) Outlook {
		for i := range f.Members {
			if m := &f.Members[i]; m.Code != f.Volume.Coding().Code.ID {
				m.Code = 0
			}
		}
		return decideCode(f)
	},
	"two shards go to one server": func(f *Facts) Outlook {
		o := decideCode(f)
		if len(o.Steps) > 0 && o.Steps[0].Begins != nil {
			o.Steps[0].Begins.code.Holders[1] = o.Steps[0].Begins.code.Holders[0]
		}
		return o
	},
	"racks are ignored": func(f *Facts) Outlook {
		for _, s := range f.Servers {
			s.Rack = string(s.Name)
		}
		return decideCode(f)
	},
	"the shards of two attempts are mixed": func(f *Facts) Outlook {
		f.NewCode = 3
		return decideCode(f)
	},
	"the index keeps too few members": func(f *Facts) Outlook {
		o := decideCode(f)
		o.Steps = slices.DeleteFunc(o.Steps, func(s Step) bool { return s.Action == Write && s.Change.Request.Copies() > s.Change.Wanted.Copies() })
		return o
	},
}

// firstSeeds lets the search for a rare bug begin where the bug was last found. That only saves time.
var firstSeeds = map[string]uint64{"a draft is used before it is on record": 293, "a code is retired while a new member is seeded": 694}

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
