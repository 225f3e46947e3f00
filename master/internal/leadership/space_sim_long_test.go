//go:build integration && long

package leadership

import (
	"errors"
	"flag"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"weed/internal/test/seeded"
	"weed/master/internal/node"
	"weed/master/internal/plan"
)

var (
	simDisks   = flag.Int("sim.disks", 7, "the most disks of a random store of TestSpaceSim")
	simVolumes = flag.Int("sim.volumes", 100, "about how many full volumes its raw space holds; 20 TB hold 667 of the real size")
)

// refill deletes a share of a full store, and wants most of that space to take new data.
func (s *simStore) refill(share float64) {
	s.t.Helper()
	full := s.data
	s.remove(share)
	left := s.data
	if s.fillTo(1 << 62); s.data < left+(full-left)*2/3 {
		s.t.Fatalf("%.1f TB were deleted, and %.1f TB are taken again\n%s", float64(full-left)/terabyte, float64(s.data-left)/terabyte, s)
	}
}

func TestEightLargeDisksFill(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 2, max(*simVolumes, 8*60), equal(8, 20))
	if s.fill(); s.rawShare() < 0.72 {
		t.Errorf("the store takes %.1f %% of its raw space\n%s", 100*s.rawShare(), s)
	}
}

func TestDeletingLetsWritesResume(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 0, 64, equal(4, 8))
	s.fill()
	s.refill(0.2)
	s.refill(0.04)
}

func TestRaiseNeedsItsSpace(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 1, 80, equal(5, 8))
	usable := s.usable()
	s.fillTo(usable * 88 / 100)
	if err := s.raise(false); !errors.Is(err, node.ErrNoSpace) || !strings.Contains(err.Error(), "the disks lack") {
		t.Fatalf("%v\n%s", err, s)
	}
	if _ = s.raise(true); s.whole() == nil {
		t.Fatalf("the raise was refused, and fits\n%s", s)
	}
	s.Do(func() {
		if _, err := s.leader.Survive.Set(1, false); err != nil {
			t.Error(err)
		}
	})
	s.rest()
	s.wantWhole()
	s.remove(0.35)
	s.rest()
	if err := s.raise(false); err != nil {
		t.Fatalf("%v\n%s", err, s)
	}
	s.wantWhole()
}

// The three large disks have the space for three copies. But each code with two parity shards needs a small disk.
func TestRaiseNeedsSpaceForShards(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 1, 80, []int64{20, 20, 20, 4, 4})
	s.fillTo(s.usable() * 45 / 100)
	if err := s.raise(false); !errors.Is(err, node.ErrNoSpace) {
		t.Fatalf("%v\n%s", err, s)
	}
	if _ = s.raise(true); s.whole() == nil {
		t.Fatalf("the raise was refused, and fits\n%s", s)
	}
}

func TestDrainNarrowsTheScheme(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 2, 96, equal(6, 8))
	s.fillTo(s.usable() * 85 / 100)
	if err := s.drain(s.disks[0]); !errors.Is(err, node.ErrNoSpace) {
		t.Fatalf("a drain that does not fit: %v", err)
	}
	s.remove(0.35)
	s.rest()
	if err := s.drain(s.disks[0]); err != nil {
		t.Fatalf("%v\n%s", err, s)
	}
	s.wantWhole()
	if _, _, scheme := s.leader.Redundancy.Census(func(*plan.Facts) {}, func(*plan.SetFacts) {}); scheme.String() != "3+2" {
		t.Errorf("five disks get %s", scheme)
	}
	if err := s.drain(s.disks[0]); !errors.Is(err, node.ErrRefused) {
		t.Errorf("a drain that leaves four disks for two losses: %v", err)
	}
}

// The three large disks have the space for copies. But each narrower code needs a larger shard on a small disk, and those disks are full.
func TestDrainNeedsSpaceForShards(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 2, 96, []int64{20, 16, 4, 2, 4, 16})
	s.fillTo(s.usable() * 72 / 100)
	if err := s.drain(s.disks[3]); !errors.Is(err, node.ErrNoSpace) {
		t.Fatalf("%v\n%s", err, s)
	}
	s.remove(0.6)
	s.rest()
	if err := s.drain(s.disks[3]); err != nil {
		t.Fatalf("%v\n%s", err, s)
	}
}

// As above, but the data is in stripes, which become copies only on their way to shards.
func TestDrainOfStripesNeedsSpaceForShards(t *testing.T) {
	t.Parallel()
	machines := [][]int64{{12, 12, 16, 4, 2, 2}}
	s := simRun{stripes: true}.start(t, 2, sizeLimit(100, machines), func(*node.Config) {}, machines...)
	s.fillTo(s.usable() * 72 / 100)
	if err := s.drain(s.disks[5]); !errors.Is(err, node.ErrNoSpace) {
		t.Fatalf("%v\n%s", err, s)
	}
	s.remove(0.6)
	s.rest()
	if err := s.drain(s.disks[5]); err != nil {
		t.Fatalf("%v\n%s", err, s)
	}
	s.wantWhole()
}

// Four disks are left for 3+1, but on three machines. The small machine can't take the larger shards of 2+1.
func TestDrainOfAMachineNeedsSpaceForShards(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 1, 100, []int64{4, 2}, []int64{8}, []int64{20}, []int64{16})
	s.fillTo(s.usable() * 55 / 100)
	if err := s.drain(s.disks[2]); !errors.Is(err, node.ErrNoSpace) {
		t.Fatalf("%v\n%s", err, s)
	}
	s.remove(0.5)
	s.rest()
	if err := s.drain(s.disks[2]); err != nil {
		t.Fatalf("%v\n%s", err, s)
	}
}

// TestSpaceSim lets random stores fill, lose, gain and give up disks, and restores them. What the masters accept must end, and what they promise must fit.
func TestSpaceSim(t *testing.T) {
	t.Parallel()
	seeded.Histories{Count: 2, Workers: runtime.GOMAXPROCS(0)}.Run(t, liveRandomly)
}

// The new disk is a little smaller than the full disk of its machine. It seems large enough only while it keeps no reserve.
func TestDrainAllowsForTheReserveOfAnEmptyDisk(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 1, 80, []int64{20}, []int64{20}, []int64{20}, []int64{20})
	s.fill()
	s.add(s.disks[0].machine, 19)
	if err := s.drain(s.disks[0]); !errors.Is(err, node.ErrNoSpace) {
		t.Fatalf("%v\n%s", err, s)
	}
}

func liveRandomly(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	count, losses, sizes := 5+rng.IntN(*simDisks-4), 1+rng.IntN(2), []int64{2, 4, 8, 12, 16, 20}
	if rng.IntN(2) == 0 {
		sizes = []int64{sizes[rng.IntN(len(sizes))]}
	}
	machines := make([][]int64, []int{1, 1, 2*losses + 1, 2*losses + 2}[rng.IntN(4)])
	for i := range max(count, len(machines)) {
		machines[i%len(machines)] = append(machines[i%len(machines)], sizes[rng.IntN(len(sizes))])
	}
	t.Logf("-survive=%d on %v", losses, machines)
	s := simRun{seed: seed, stripes: seed%2 == 0}.start(t, losses, sizeLimit(max(*simVolumes, 16*count), machines), func(*node.Config) {}, machines...)
	s.fillTo(s.usable() * (70 + rng.Int64N(30)) / 100)
	for range 4 {
		switch d := s.disks[rng.IntN(len(s.disks))]; rng.IntN(7) {
		case 0:
			t.Log("fill, delete, and fill again")
			s.fill()
			s.refill(0.1 + 0.3*rng.Float64())
		case 1:
			t.Log("lose and replace", d.name)
			s.lose(d)
			d.insertNew()
			s.rest()
		case 2:
			t.Log("add a disk to", d.machine)
			before := s.usable()
			if s.add(d.machine, sizes[rng.IntN(len(sizes))]); s.usable() < before-before/100 {
				t.Fatalf("one more disk lowers the usable space from %d to %d\n%s", before, s.usable(), s)
			}
		case 3:
			t.Log("drain", d.name, "-", s.drain(d))
		case 4:
			if len(machines) == 1 && s.Losses() == 1 && len(s.disks) >= 5 {
				t.Log("raise -", s.raise(false))
			}
		case 5:
			t.Log("delete")
			s.remove(0.1 + 0.4*rng.Float64())
			s.rest()
		case 6:
			if s.data < s.usable()*95/100 && !s.stripes {
				t.Log("restore onto equal disks")
				s = s.restored()
			}
		}
		s.wantWhole()
	}
	s.fill()
}
