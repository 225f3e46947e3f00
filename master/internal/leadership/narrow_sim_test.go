package leadership

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/thin"
	"weed/internal/wire"
	"weed/master/state"
)

// wantStripes writes some bytes, which must all become stripes of one scheme.
func (s *simStore) wantStripes(scheme string, bytes int64) {
	s.t.Helper()
	clear(s.striped)
	if s.fillTo(s.data + bytes); s.striped[scheme] < bytes {
		s.t.Fatalf("%d bytes should be stripes of %s, and these are: %v\n%s", bytes, scheme, s.striped, s)
	}
}

func (s *simStore) openSets() []*state.Set { return slices.Collect(s.Machine.View().OpenSets("")) }

func TestDiskThatComesAndGoesReusesItsNarrowSet(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 2, equal(8, 8))
	for round := range 6 {
		s.wantStripes("6+2", s.limit/3)
		if s.stop(s.disks[0]); round == 3 {
			s.NextTerm()
			s.lead()
			s.rest()
		}
		s.wantStripes("5+2", s.limit/3)
		s.resume(s.disks[0])
		if s.rest(); s.Machine.View().SetCount() != 2 || len(s.openSets()) != 1 {
			t.Fatalf("after %d outages:\n%s", round+1, s)
		}
	}
	if s.wantWhole(); len(s.takeArrivals()) > 0 {
		t.Errorf("data was moved\n%s", s)
	}
}

func TestRollingOutagesKeepStripes(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	s := newStripedStore(t, 2, equal(8, 8))
	s.wantStripes("6+2", s.limit/8)
	s.stop(s.disks[0])
	for i, d := range s.disks[1:] {
		s.stop(d)
		s.wantStripes("4+2", s.limit/8)
		s.resume(s.disks[i])
		if s.wantStripes("5+2", s.limit/8); len(s.openSets()) > 2 {
			t.Fatalf("too many sets are open\n%s", s)
		}
	}
	s.resume(s.disks[7])
	s.rest()
	s.wantWhole()
}

func TestUsableSpaceCountsNarrowSets(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	s := newStripedStore(t, 2, equal(8, 8))
	s.wantStripes("6+2", s.limit)
	whole := s.usable()
	s.lose(s.disks[0])
	if share := float64(s.usable()) / float64(whole); share < 0.82 || share > 0.85 { // 4+2 would give 0.78
		t.Errorf("with a dead disk, %.2f of the space is usable", share)
	}
	s.wantStripes("5+2", whole*7/10)
	s.replace(s.disks[0])
	// Without the balance, the new disk would stay nearly empty.
	if s.fill(); s.data < whole*93/100 {
		t.Errorf("the store takes %d of %d bytes\n%s", s.data, whole, s)
	}
	s.wantWhole()
}

func TestFullSmallDisksLeadToNarrowSets(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	s := newStripedStore(t, 2, []int64{16, 16, 16, 16, 16, 12, 8, 4})
	s.fill()
	if stripes := s.striped["6+2"] + s.striped["5+2"] + s.striped["4+2"] + s.striped["3+2"]; stripes < s.data*95/100 {
		t.Errorf("of %d bytes, these are stripes: %v\n%s", s.data, s.striped, s)
	}
	s.wantWhole()
}

// onColumnCreation calls a function before a server creates the column of a new set.
func (s *simStore) onColumnCreation(do func(*simDisk) error) {
	s.intercept = func(d *simDisk, in, _ any) error {
		if order, is := in.(wire.CreateVolume); is && order.Column.Set != 0 {
			return do(d)
		}
		return nil
	}
}

func TestNewSetsAvoidAServerThatRefusesThem(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 1, equal(4, 8))
	s.onColumnCreation(func(d *simDisk) error {
		if d == s.disks[0] {
			return syscall.EMFILE
		}
		return nil
	})
	for range 4 {
		s.Do(func() { s.putStripe(1000) })
		s.Pass(s.Cfg.Pulse)
	}
	s.wantStripes("2+1", s.limit/8)
	s.endFaults()
	s.wantStripes("3+1", s.limit/8)
}

func TestWritersWaitOnlyForTheFirstSet(t *testing.T) {
	t.Parallel()
	s := newStripedStore(t, 1, equal(3, 8))
	s.Do(s.addDisk("m0", 8*terabyte).report)
	s.onColumnCreation(func(*simDisk) error { s.work(); return nil }) // each creation takes five seconds
	began := s.Now()
	for s.data < 7*s.limit && !t.Failed() {
		s.Do(func() {
			if stored, later := s.putStripe(s.limit / 32); stored == 0 && (!later || s.data > 0 || s.Now().Sub(began) > 8*time.Second) {
				t.Errorf("no set after %s and %d bytes; later is %t\n%s", s.Now().Sub(began), s.data, later, s)
			}
		})
		s.Pass(time.Second)
	}
	if s.Machine.View().SetCount() != 3 || len(s.striped) != 1 {
		t.Errorf("%v\n%s", s.striped, s)
	}
}
