package space

// A Layout is a way to store a volume: as equal pieces on different servers.
type Layout struct {
	Pieces     int // copies, or shards
	Data       int // how many pieces are as large as the volume: 1 for copies
	PerMachine int // the most pieces that one machine may hold
}

// Copies returns the layout of so many copies, in a cluster with so many machines.
func Copies(copies, machines int) Layout {
	machines = max(machines, 1)
	return Layout{Pieces: copies, Data: 1, PerMachine: (copies + machines - 1) / machines}
}

func (l Layout) efficiency() float64 { return float64(l.Data) / float64(l.Pieces) }

// A Pool is the free bytes of servers. Each server is on a machine, which is a number from 0.
type Pool struct {
	free     []float64
	machine  []int
	machines int
}

// Add adds a server, whose number is the count of those before it.
func (p *Pool) Add(machine int, freeBytes int64) {
	p.free, p.machine, p.machines = append(p.free, float64(max(freeBytes, 0))), append(p.machine, machine), max(p.machines, machine+1)
}

// offers fills in what each machine can give if no server gives more than level.
func (p *Pool) offers(level float64, byMachine []float64) {
	clear(byMachine)
	for i, free := range p.free {
		byMachine[p.machine[i]] += min(free, level)
	}
}

// level returns the size of each piece if the pool were filled with one huge volume. A server holds one piece at most, and a machine only
// its share. So the space of a server above the level can't be used by this layout.
func (p *Pool) level(l Layout) float64 {
	low, high, byMachine := 0.0, p.sum()/float64(l.Pieces), make([]float64, p.machines)
	fits := func(level float64) bool {
		const rounding = 1 - 1e-12
		p.offers(level, byMachine)
		sum := 0.0
		for _, offer := range byMachine {
			sum += min(offer, float64(l.PerMachine)*level)
		}
		return sum >= float64(l.Pieces)*level*rounding
	}
	if fits(high) {
		return high
	}
	for range 48 {
		if middle := (low + high) / 2; fits(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

func (p *Pool) sum() (bytes float64) {
	for _, free := range p.free {
		bytes += free
	}
	return bytes
}

// fill returns how much data fits if each layout in turn takes what it can, as the masters choose schemes. It also returns the best
// efficiency among the layouts that have taken data. It uses up the pool.
func (p *Pool) fill(layouts []Layout) (data, efficiency float64) {
	byMachine := make([]float64, p.machines)
	for _, l := range layouts {
		level := p.level(l)
		if level < 1 {
			continue
		}
		data, efficiency = data+level*float64(l.Data), max(efficiency, l.efficiency())
		p.offers(level, byMachine)
		for i, free := range p.free {
			if free > 0 { // a machine that could give more than its share gives the same part of each disk
				p.free[i] -= min(free, level) * min(1, float64(l.PerMachine)*level/byMachine[p.machine[i]])
			}
		}
	}
	return data, efficiency
}

// Fits returns how much data fits in a layout.
func (p *Pool) Fits(l Layout) int64 { return int64(min(p.level(l)*float64(l.Data), unlimited)) }

// Surplus says how far the space of a server exceeds what a layout can use. That space stays unused unless the server takes over pieces from others.
type Surplus struct {
	OfServer  int64
	OfMachine int64 // for each piece of the machine's share
}

// Surpluses returns the surplus of each server. It is negative for a server that the layout can fill.
func (p *Pool) Surpluses(l Layout) []Surplus {
	level, byMachine, whole := p.level(l), make([]float64, p.machines), make([]float64, p.machines)
	p.offers(level, byMachine)
	p.offers(unlimited, whole)
	all := make([]Surplus, len(p.free))
	for i, free := range p.free {
		all[i] = Surplus{OfServer: int64(free - level), OfMachine: -unlimited}
		if m := p.machine[i]; l.PerMachine < l.Pieces {
			if all[i].OfMachine = int64(byMachine[m]/float64(l.PerMachine) - level); level < 1 { // no machine gives anything
				all[i].OfMachine = int64(min(whole[m]/float64(l.PerMachine), unlimited))
			}
		}
	}
	return all
}

// Rank is higher for a server that should rather get a piece. Only a surplus above a margin counts.
func (s Surplus) Rank(margin int64) (rank int) {
	if s.OfServer > margin {
		rank++
	}
	if s.OfMachine > margin {
		rank++
	}
	return rank
}
