package leadership

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"weed/internal/test/seeded"
	"weed/internal/test/thin"
	"weed/master/internal/node"
)

var simLog = flag.Bool("sim.log", false, "print the leader's log")

func equal(disks int, terabytes int64) []int64 { return slices.Repeat([]int64{terabytes}, disks) }

func TestUnequalDisksFill(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	for name, c := range map[string]struct {
		losses   int
		machines [][]int64
	}{
		"one small disk": {2, [][]int64{{20, 20, 20, 20, 20, 2}}},
		"five sizes":     {2, [][]int64{{8, 2, 4, 8, 16}}},
		"four machines":  {1, [][]int64{{8, 8}, {8, 8}, {8, 8}, {16, 16}}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimStore(t, c.losses, 100, c.machines...)
			s.fill()
			s.wantWhole()
		})
	}
}

func TestSmallDiskIsNotFullBeforeTheStore(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	s := newSimStore(t, 2, 64, []int64{20, 20, 20, 20, 20, 2})
	s.fillTo(s.usable() * 6 / 10)
	s.mu.Lock()
	defer s.mu.Unlock()
	if small := s.disks[5]; int64(small.describe().SpareBytes) < small.fullBytes()/2 || len(small.shards) == 0 {
		t.Errorf("it has %d shards: %+v", len(small.shards), small.describe())
	}
}

func TestFullStoreHealsAndGrows(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 2, 80, equal(5, 8))
	s.fill()
	s.lose(s.disks[1])
	s.replace(s.disks[1])
	s.wantWhole()
	full := s.data
	s.add("m0", 8)
	if s.fill(); s.data < full+4*terabyte {
		t.Errorf("a disk of 8 TB gives %.1f TB more\n%s", float64(s.data-full)/terabyte, s)
	}
	s.wantWhole()
}

func TestWritesAfterALoss(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	// 3+2 has no place for a lost shard, so the other disks keep their space. 3+1 is rebuilt in that space.
	for losses, stops := range map[int]bool{2: false, 1: true} {
		s := newSimStore(t, losses, 80, equal(5, 8))
		if s.fillTo(s.usable() / 2); s.space().LossStopsWrites {
			t.Errorf("-survive=%d: a store that is half full is warned", losses)
		}
		s.fillTo(s.usable() * 84 / 100)
		if warned := s.space().LossStopsWrites; warned != stops {
			t.Errorf("-survive=%d: the warning is %t\n%s", losses, warned, s)
		}
		s.lose(s.disks[2])
		before := s.data
		if s.fillTo(1 << 62); !stops && s.data < before+before/20 {
			t.Errorf("-survive=%d: %.1f TB are taken after the loss\n%s", losses, float64(s.data-before)/terabyte, s)
		}
		if stops { // deleting completes the repair
			s.remove(0.2)
			s.rest()
			s.wantWhole()
		}
	}
}

// A new disk looks empty until its repair has ended. The clients must not take the space that the repair needs.
func TestClientsFillTheStoreDuringARepair(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	for _, disks := range [][]int64{equal(5, 8), {4, 8, 8, 8, 8}, {4, 8, 16, 8, 8, 12}} {
		for variant := range 4 {
			stripes, insert := variant >= 2, []func(*simDisk){(*simDisk).insertNew, (*simDisk).insertEmpty}[variant%2]
			t.Run(fmt.Sprint(disks, variant), func(t *testing.T) {
				s := simRun{seed: seeded.Seed(), stripes: stripes}.start(t, 2, sizeLimit(100, [][]int64{disks}), func(*node.Config) {}, disks)
				s.fillTo(s.usable() * 8 / 10)
				s.lose(s.disks[0])
				insert(s.disks[0])
				s.fillTo(1 << 62)
				s.wantWhole()
			})
		}
	}
}
