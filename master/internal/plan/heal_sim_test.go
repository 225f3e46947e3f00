package plan

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weed/master/internal/place"
	"weed/master/state"
)

// This file simulates the repair of a large store under the real limits on jobs. The placement, the disks and the network are models:
// the jobs on a disk or a link share its rate equally. docs/reference/hardware.md has the results.

const (
	simMachines, simDisksEach = 4, 12
	simDisks                  = simMachines * simDisksEach
	simStoredBytes            = 14e12 // on each disk
	simVolumeBytes            = 30e9
	simDiskRate, simLinkRate  = 110e6, 1.25e9
)

// A simLayout stores a volume as so many pieces, of which a repair reads some.
type simLayout struct{ pieces, reads int }

// A simRepair creates one piece. Disks are numbers.
type simRepair struct {
	left     []int // have the other pieces; the first are read
	machines []int // may take the piece
	release  func()
	to       int
	bytes    float64 // still to write
}

func simName(disk int) state.ServerID { return state.ServerID(fmt.Sprint(disk)) }

// simLosses places the volumes at random, evenly over the machines, and returns the repairs after the loss of the first disks.
func simLosses(layout simLayout, lost int) (all []*simRepair) {
	rng, pieceBytes := rand.New(rand.NewPCG(1, 2)), simVolumeBytes/float64(layout.reads)
	share := (layout.pieces + simMachines - 1) / simMachines
	for range int(simDisks * simStoredBytes / pieceBytes / float64(layout.pieces)) {
		var disks []int
		for _, machine := range rng.Perm(simMachines) {
			for _, disk := range rng.Perm(simDisksEach)[:share] {
				disks = append(disks, machine*simDisksEach+disk)
			}
		}
		left := slices.DeleteFunc(disks[:layout.pieces], func(disk int) bool { return disk < lost })
		var held [simMachines]int
		for _, disk := range left {
			held[disk/simDisksEach]++
		}
		var machines []int
		for machine, n := range held {
			if n < share && (lost == 1 || machine == 0) {
				machines = append(machines, machine)
			}
		}
		for range layout.pieces - len(left) {
			left = slices.Clone(left)
			rng.Shuffle(len(left), func(i, k int) { left[i], left[k] = left[k], left[i] })
			all = append(all, &simRepair{left: left, machines: machines, bytes: pieceBytes})
		}
	}
	return all
}

// begin starts a repair if the limits allow it. As in the masters, a copy counts against its source, and a shard only against its builder.
func (r *simRepair) begin(servers *Cluster, layout simLayout, firstDisk int, written *[simDisks]float64) bool {
	need := &Need{units: CopyUnits}
	if layout.reads == 1 {
		if need.source = simName(r.left[0]); !servers.Admits(need) {
			return false
		}
	}
	r.to = -1
	for _, machine := range r.machines {
		for disk := max(machine*simDisksEach, firstDisk); disk < (machine+1)*simDisksEach; disk++ {
			if !slices.Contains(r.left, disk) && (r.to < 0 || written[disk] < written[r.to]) && !servers.isBusy(servers.Server(simName(disk)), need) {
				r.to = disk
			}
		}
	}
	if r.to < 0 {
		return false
	}
	r.release = servers.Take(need, simName(r.to))
	written[r.to] += r.bytes
	return true
}

// simRates returns the bytes per second that each running repair writes.
func simRates(running []*simRepair, layout simLayout, diskRate float64) (rates []float64) {
	var onDisk [simDisks]float64
	var sent, received [simMachines]float64
	for _, r := range running {
		onDisk[r.to]++
		for _, from := range r.left[:layout.reads] {
			if onDisk[from]++; from/simDisksEach != r.to/simDisksEach {
				sent[from/simDisksEach]++
				received[r.to/simDisksEach]++
			}
		}
	}
	for _, r := range running {
		rate := min(diskRate/onDisk[r.to], simLinkRate/received[r.to/simDisksEach])
		for _, from := range r.left[:layout.reads] {
			rate = min(rate, diskRate/onDisk[from], simLinkRate/sent[from/simDisksEach])
		}
		rates = append(rates, rate)
	}
	return rates
}

// timeToHeal plays the loss of one disk, which is not replaced, or of one machine, which is.
func timeToHeal(layout simLayout, lost int, diskRate float64) time.Duration {
	firstDisk := 0
	if lost == 1 {
		firstDisk = 1
	}
	servers, all := &Cluster{Load: new(Load)}, map[state.ServerID]*place.Server{}
	for disk := firstDisk; disk < simDisks; disk++ {
		all[simName(disk)] = &place.Server{Name: simName(disk), Machine: fmt.Sprint(disk / simDisksEach), Presence: place.Ready}
	}
	servers.SetServers(all)
	var running []*simRepair
	var written [simDisks]float64
	seconds := 0.0
	for waiting := simLosses(layout, lost); len(waiting)+len(running) > 0; {
		const lookAhead = 4 // repairs that may be passed over, to keep the simulation quick
		for i := 0; i < min(len(waiting), lookAhead) && servers.Admits(&Need{units: CopyUnits}); i++ {
			if r := waiting[i]; r.begin(servers, layout, firstDisk, &written) {
				waiting[i] = waiting[0]
				running, waiting, i = append(running, r), waiting[1:], i-1
			}
		}
		rates, step := simRates(running, layout, diskRate), math.Inf(1)
		for i, r := range running {
			step = min(step, r.bytes/rates[i])
		}
		seconds += step
		for i, r := range running {
			if r.bytes -= step * rates[i]; r.bytes < 1 {
				r.release()
			}
		}
		running = slices.DeleteFunc(running, func(r *simRepair) bool { return r.bytes < 1 })
	}
	return time.Duration(seconds) * time.Second
}

func TestTimeToHeal(t *testing.T) {
	copies, coded := simLayout{3, 1}, simLayout{8, 6}
	for _, c := range []struct {
		name   string
		layout simLayout
		lost   int
		most   time.Duration // on idle disks
	}{
		{"a disk with three copies", copies, 1, 6 * time.Hour},
		{"a machine with three copies", copies, simDisksEach, 60 * time.Hour},
		{"a disk with 6+2", coded, 1, 24 * time.Hour},
		{"a machine with 6+2", coded, simDisksEach, 240 * time.Hour},
	} {
		idle, busy := timeToHeal(c.layout, c.lost, simDiskRate), timeToHeal(c.layout, c.lost, simDiskRate/4)
		if t.Logf("%s: %.1f hours, and %.1f on busy disks", c.name, idle.Hours(), busy.Hours()); idle > c.most {
			t.Errorf("%s takes more than %v", c.name, c.most)
		}
	}
}
