package replica

import (
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/wire"
)

func renewalIn(t *testing.T, s *Set) *Repairs {
	t.Helper()
	old, _ := s.CreateColumn(1, "", testColumn)
	old.Advance(wire.ColumnFormer)
	renewal, err := old.BeginRenewal()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(renewal.End)
	return renewal
}

func TestColumnIsFormerOrCompleteAfterEachFailureOfItsRenewal(t *testing.T) {
	for n, err := 1, error(syscall.EIO); err != nil; n++ {
		disk := vfs.NewMem()
		s := columnSetOn(t, disk)
		renewal := renewalIn(t, s)
		disk.FailFrom(disk.OpCount()+n, syscall.EIO)
		if err = renewal.Put(fragmentOf(1, 999)); err == nil {
			err = s.RenewColumn(renewal, 2, []blob.Key{7})
		}
		v, _ := columnSetOn(t, disk.Image(vfs.LoseUnsynced, nil)).Volume(1)
		c, state := v.Column(), v.ColumnState()
		isFormer := c.Epoch == 1 && c.Phase == wire.ColumnFormer && err != nil
		isComplete := c.Epoch == 2 && c.Phase == wire.ColumnClosed && v.Status().Live == 1 && len(state.Skipped) == 1 && state.Later == 0
		if !isFormer && !isComplete || n > 99 {
			t.Fatalf("operation %d fails with %v: the column is %+v, with %d fragments", n, err, state, v.Status().Live)
		}
	}
}

func TestOnlyOneOfTwoRebuildsEnds(t *testing.T) {
	renew := func(s *Set, r *Repairs) error { return s.RenewColumn(r, 2, nil) }
	replace := func(s *Set, r *Repairs) error { return rebuildColumn(s, r.v) }
	for i, steps := range [][2]func(*Set, *Repairs) error{{renew, renew}, {renew, replace}, {replace, renew}} {
		s := columnSetOn(t, vfs.NewMem())
		renewal := renewalIn(t, s)
		if first, second := steps[0](s, renewal), steps[1](s, renewal); first != nil || second == nil {
			t.Errorf("case %d: the first ends with %v, and the second with %v", i, first, second)
		}
	}
}

func TestNeitherATwinNorABrokenColumnIsRenewed(t *testing.T) {
	if _, err := twinIn(t, columnSetOn(t, vfs.NewMem())).BeginRenewal(); err == nil {
		t.Error("a twin is renewed")
	}
	disk := vfs.NewMem()
	s := columnSetOn(t, disk)
	renewal := renewalIn(t, s)
	disk.SetFault(func(vfs.Op) error { return syscall.EIO })
	renewal.Put(fragmentOf(1, 999))
	disk.SetFault(nil)
	if _, err := renewal.v.BeginRenewal(); err == nil || s.RenewColumn(renewal, 2, nil) == nil {
		t.Error("a column is renewed after its disk has failed a write")
	}
}
