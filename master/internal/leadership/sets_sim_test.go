package leadership

import (
	"cmp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/seeded"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

// newStripedStore is newSimStore for clients that write large objects.
func newStripedStore(t *testing.T, losses int, machines ...[]int64) *simStore {
	limit := sizeLimit(16*len(slices.Concat(machines...)), machines)
	return simRun{seed: seeded.Seed(), stripes: true}.start(t, losses, limit, func(*node.Config) {}, machines...)
}

// onColumnStep calls a function before each command with a step. If the function sets an error, the server does nothing.
func (s *simStore) onColumnStep(step wire.ColumnStep, do func(*simDisk, *wire.ColumnCommand, *wire.ColumnStatus)) {
	s.intercept = func(d *simDisk, in, out any) error {
		if o, is := in.(*wire.ColumnCommand); is && o.Step == step {
			do(d, o, out.(*wire.ColumnStatus))
		}
		return nil
	}
}

// endFaults lets the longest pause of a failed step pass.
func (s *simStore) endFaults() {
	s.intercept = nil
	s.Pass(10 * time.Minute)
	s.rest()
}

func (s *simStore) columns() (n int) {
	for _, d := range s.disks {
		for _, c := range d.copies {
			if c.isColumn() {
				n++
			}
		}
	}
	return n
}

func TestStoreOfStripesFillsHealsAndEmpties(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 2, equal(5, 8))
	if s.fill(); s.striped["3+2"] < s.data*9/10 {
		t.Errorf("of %d bytes, these are stripes: %v", s.data, s.striped)
	}
	s.lose(s.disks[1])
	s.replace(s.disks[1])
	s.wantWhole()
	s.remove(1)
	if s.rest(); s.Machine.View().SetCount() > 2 {
		t.Errorf("empty sets are left\n%s", s)
	}
	s.wantWhole()
}

// startDissolving returns a store with one set of 3+1, whose drain is about to begin.
func startDissolving(t *testing.T, prepare func(*simStore)) *simStore {
	t.Parallel()
	s := newStripedStore(t, 1, equal(4, 8))
	s.fillTo(s.limit)
	prepare(s)
	if err := s.beginDrain(s.disks[0]); err != nil {
		t.Fatal(err)
	}
	s.Pass(40 * s.Cfg.Pulse)
	return s
}

func (s *simStore) wantDissolved() {
	s.t.Helper()
	s.endFaults()
	if s.wantWhole(); s.columns() > 0 {
		s.t.Errorf("columns are left\n%s", s)
	}
}

func TestTwinsThatDifferAreNotReleased(t *testing.T) {
	s := startDissolving(t, func(s *simStore) {
		s.onColumnStep(wire.StepClone, func(_ *simDisk, _ *wire.ColumnCommand, status *wire.ColumnStatus) { status.Sum++ })
	})
	if why := s.workOf(wire.WorkEncoding).Stuck; s.Machine.View().VolumeCount() > 0 || !strings.Contains(why, "the new copies differ") {
		t.Errorf("status says %q\n%s", why, s)
	}
	s.wantDissolved()
}

func TestColumnsOutlastAFailedVerification(t *testing.T) {
	s := startDissolving(t, func(s *simStore) {
		s.onColumnStep(wire.StepVerify, func(_ *simDisk, _ *wire.ColumnCommand, status *wire.ColumnStatus) {
			status.Error = "a piece is damaged"
		})
	})
	if why := s.workOf(wire.WorkEncoding).Stuck; s.columns() != 4 || !strings.Contains(why, "a piece is damaged") {
		t.Errorf("%d columns are left, and status says %q\n%s", s.columns(), why, s)
	}
	s.wantDissolved()
}

// A copy is damaged just after the verification of its volume, and no heartbeat has said so yet. checkDiscard judges the deletions.
func TestDeletionOfAColumnNeedsFreshReports(t *testing.T) {
	for name, responds := range map[string]bool{"the server reports": true, "the server is silent": false} {
		t.Run(name, func(t *testing.T) {
			startDissolving(t, func(s *simStore) {
				var hit *simDisk
				var until time.Time
				s.intercept = func(d *simDisk, in, _ any) error {
					if o, is := in.(*wire.ColumnCommand); is && o.Step == wire.StepVerify && hit == nil {
						hit, until = s.byName[d.copies[o.ID].config.Members[1]], s.Now().Add(s.Cfg.Pulse)
						hit.copies[o.ID].ReadOnlyCauses, hit.copies[o.ID].healsAt = wire.ReadOnlyDamaged, until
					}
					if d == hit && s.Now().Before(until) && (!responds || in != struct{}{}) {
						return syscall.ETIMEDOUT
					}
					return nil
				}
			}).wantDissolved()
		})
	}
}

func TestSetsAtRestAreNotDecidedInEachInterval(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 2, equal(5, 8))
	s.fillTo(s.usable() * 3 / 4)
	const pulses = 60
	before := s.leader.Redundancy.Summary().Decisions
	s.Pass(pulses * s.Cfg.Pulse)
	// Open sets and volumes are examined in each interval.
	if sets, decisions := s.Machine.View().SetCount(), s.leader.Redundancy.Summary().Decisions-before; sets < 10 || decisions > sets*pulses/2 {
		t.Errorf("%d decisions on %d sets", decisions, sets)
	}
}

func TestTwinsAvoidAServerThatRefusesThem(t *testing.T) {
	var refuser *simDisk
	s := startDissolving(t, func(s *simStore) {
		s.add("m0", 8)
		s.Do(func() {
			_ = s.leader.Redundancy.SetPolicy("", state.Policy{Mode: state.Copies})
			s.onColumnStep(wire.StepClone, func(d *simDisk, _ *wire.ColumnCommand, status *wire.ColumnStatus) {
				if refuser = cmp.Or(refuser, d); d == refuser {
					status.Error = "no"
				}
			})
		})
	})
	if refuser == nil || s.columns() > 0 {
		t.Errorf("columns are left\n%s", s)
	}
}

func TestEmptySetStaysForAPutInFlight(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 1, equal(4, 8))
	s.fillTo(4 * s.limit)
	s.onColumnStep(wire.StepClose, func(d *simDisk, o *wire.ColumnCommand, _ *wire.ColumnStatus) { d.copies[o.ID].FileCount = 1 })
	s.remove(1)
	if s.rest(); s.Machine.View().SetOf(1) == nil {
		t.Errorf("a set with a stripe is deleted\n%s", s)
	}
}

func TestSetThatFailsToReopenStaysClosed(t *testing.T) {
	t.Parallel()
	for _, refuses := range []bool{true, false} { // otherwise the server does not report
		s := newStripedStore(t, 1, equal(4, 8))
		s.stop(s.disks[0])
		s.wantStripes("2+1", s.limit/8)
		s.resume(s.disks[0])
		s.rest()
		s.stop(s.disks[0])
		s.intercept = func(d *simDisk, in, _ any) error {
			if _, isOrder := in.(*wire.ColumnCommand); d == s.disks[1] && isOrder == refuses {
				return syscall.EIO
			}
			return nil
		}
		s.Do(func() {
			if set, _ := s.leader.Redundancy.Openings.Pick(plan.SetWish{Placement: s.DefaultPlacement()}, 0); set != nil && set.First == 1 {
				t.Error("the set is assigned")
			}
		})
		s.endFaults()
		if s.wantWhole(); len(s.takeArrivals()) > 0 {
			t.Error("a column has seemed lost, and was rebuilt")
		}
	}
}
