package topology

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"weed/internal/blob"
)

// drawnMachines is a cluster of two racks with machines of several disks. Some servers are only on record.
type drawnMachines struct {
	*fixture
	open   []Location     // servers that are up, with a free slot
	counts map[string]int // machines by rack
}

func drawMachines(t *testing.T, rng *rand.Rand) *drawnMachines {
	d := &drawnMachines{fixture: newFixture(t), counts: map[string]int{}}
	var recorded []Location
	machines := 1 + rng.IntN(4)
	for m := range machines {
		rack, name, disks := fmt.Sprint(rng.IntN(4)/3), fmt.Sprint("m", m), 1+rng.IntN(3)
		if rng.IntN(6) == 0 {
			name, disks = "", 1
		}
		d.counts[rack]++
		for disk := range disks {
			s := newServer(fmt.Sprintf("m%d:%d", m, disk), "a", rack, rng.IntN(5)*10)
			s.hb.Machine = name
			recorded = append(recorded, LocationOf(&s.hb))
			if rng.IntN(6) == 0 {
				continue
			}
			if d.beat(s.full()); s.hb.Max > 0 {
				d.open = append(d.open, LocationOf(&s.hb))
			}
		}
	}
	declared := rng.IntN(2) * 3
	for rack := range d.counts {
		d.counts[rack] += max(0, declared-machines)
	}
	d.SetMachines(CountMachines(recorded, declared))
	return d
}

// apart checks the rule for machines without the code under test.
func (d *drawnMachines) apart(p blob.Placement, copies []Location) bool {
	held := map[string]int{}
	for _, at := range copies {
		held[at.URL[:2]]++
		if (held[at.URL[:2]]-1)*d.counts[at.Rack] >= int(p.Servers)+1 {
			return false
		}
	}
	return true
}

// possible tries all sets of open servers.
func (d *drawnMachines) possible(p blob.Placement, chosen []Location, from int) bool {
	if len(chosen) == p.Copies() {
		return d.apart(p, chosen) && placedSomehow(p, chosen)
	}
	for i := from; i < len(d.open); i++ {
		if d.possible(p, append(slices.Clip(chosen), d.open[i]), i+1) {
			return true
		}
	}
	return false
}

// A volume is placed exactly if the machines allow it. Lost copies, moves and the copies that a change keeps follow the same rule.
func TestMachinesHoldOnlyTheirShare(t *testing.T) {
	placed, refused := 0, 0
	for seed := range uint64(1500) {
		rng := rand.New(rand.NewPCG(seed, 1))
		d := drawMachines(t, rng)
		key := layoutKey("", []string{"001", "002", "003", "010", "011", "012"}[rng.IntN(6)])
		p := key.Placement
		plans, err := d.Reserve(key, Preference{}, 3)
		if possible := d.possible(p, nil, 0); possible != (err == nil) {
			t.Fatalf("seed %d: %s on %v: possible is %v, the error is %v", seed, p, d.open, possible, err)
		}
		if err != nil {
			refused++
			continue
		}
		placed++
		var copies []Location
		for _, plan := range plans {
			copies = nil
			for _, at := range plan.Servers {
				copies = append(copies, *at)
			}
			if d.Release(plan); !d.apart(p, copies) || !placedSomehow(p, copies) {
				t.Fatalf("seed %d: %s was placed on %v", seed, p, copies)
			}
		}
		for _, to := range d.open {
			moved := append(slices.Clone(copies[1:]), to)
			if fitting, _, _ := d.Suits(p, copies[1:], to.Name); !slices.Contains(copies, to) && fitting != (d.apart(p, moved) && placedSomehow(p, moved)) {
				t.Fatalf("seed %d: %s may be moved to %v: %v", seed, p, moved, fitting)
			}
		}
		copies = slices.DeleteFunc(copies, func(Location) bool { return rng.IntN(2) == 0 })
		for len(copies) < p.Copies() {
			plan, err := d.ReserveCopy(key, copies, 0, nil)
			if err != nil {
				t.Fatalf("seed %d: %s beside %v: %v", seed, p, copies, err)
			}
			copies = append(copies, *plan.Servers[0])
		}
		if !d.apart(p, copies) || !placedSomehow(p, copies) || len(d.Machines().Excess(p, copies)) > 0 {
			t.Fatalf("seed %d: %s was repaired to %v", seed, p, copies)
		}
		if kept := d.Machines().Keep(p, d.open); len(kept) != p.Copies() || !d.apart(p, kept) {
			t.Fatalf("seed %d: %s keeps %v", seed, p, kept)
		}
		d.check()
	}
	if placed < 200 || refused < 200 {
		t.Errorf("%d were placed and %d refused: the draws test too little", placed, refused)
	}
}

func TestBalanceKeepsCopiesOnTheirMachines(t *testing.T) {
	f := newFixture(t)
	var recorded []Location
	for _, url := range []string{"a:1", "b:1", "a:2"} {
		s := newServer(url, "dc", "r", 10)
		s.hb.Machine = url[:1]
		for id := uint32(1); id <= 8 && url != "a:2"; id++ {
			s.vols[id] = info(id, "", "001")
			f.Bind(blob.VolumeID(id), Group{Key: layoutKey("", "001"), Members: []string{"a:1", "b:1"}, Open: true})
		}
		f.beat(s.full())
		recorded = append(recorded, LocationOf(&s.hb))
	}
	f.SetMachines(CountMachines(recorded, 0))
	moves := f.Balance(100)
	if len(moves) != 4 || slices.ContainsFunc(moves, func(m Move) bool { return m.From != "a:1" }) {
		t.Errorf("got %v, want four moves within the machine a", moves)
	}
}

func TestGrowthGivesEachDiskUpToTwoCopies(t *testing.T) {
	f := newFixture(t)
	var recorded []Location
	for disk := range 8 {
		s := newServer(fmt.Sprint("m:", disk), "a", "r", 600)
		s.hb.Machine = "m"
		recorded = append(recorded, LocationOf(&s.hb))
		f.beat(s.full())
	}
	f.SetMachines(CountMachines(recorded, 0))
	plans, err := f.Reserve(LayoutKey{Placement: blob.Placement{Servers: 2}}, Preference{}, 0)
	copies := map[string]int{}
	for _, plan := range plans {
		for _, at := range plan.Servers {
			copies[at.URL]++
		}
	}
	if got := slices.Sorted(maps.Values(copies)); !slices.Equal(got, []int{1, 2, 2, 2, 2, 2, 2, 2}) {
		t.Errorf("the disks get %v copies: %v", got, err)
	}
}
