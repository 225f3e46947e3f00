package replica

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replication"
)

func twinIn(t *testing.T, s *Set) *Volume {
	t.Helper()
	d, err := s.BeginTwin(1, "", erasure.ColumnState{Column: stripe.Identity(testColumn)}, blob.Placement{}, time.Unix(1e9, 0), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	d.Append(fragmentOf(1, 99))
	d.Finish(nil)
	v, err := s.InstallColumn(1, d, nil)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestTwinIsAColumnOrAMemberAfterEachFailureOfItsRelease(t *testing.T) {
	first := replication.Config{Epoch: 2, Members: []replication.Server{""}, Copies: 1}
	for n, err := 1, error(syscall.EIO); err != nil; n++ {
		disk := vfs.NewMem()
		s := columnSetOn(t, disk)
		twin := twinIn(t, s)
		disk.FailFrom(disk.OpCount()+n, syscall.EIO)
		err = s.ReleaseTwin(twin, first)
		v, _ := columnSetOn(t, disk.Image(vfs.LoseUnsynced, nil)).Volume(1)
		offset, _ := v.OffsetOf(1)
		if isColumn := v.ColumnState() != nil; isColumn == (v.Kept() != nil) || isColumn && err == nil || offset != replication.LogStart || v.ReadOnly() != 0 || n > 99 {
			t.Fatalf("operation %d fails with %v: column %v, kept %s, offset %d", n, err, v.ColumnState(), v.Kept(), offset)
		}
	}
	s := columnSetOn(t, vfs.NewMem())
	if column, _ := s.CreateColumn(1, "", testColumn); s.ReleaseTwin(column, first) == nil {
		t.Error("a column that is no twin is released")
	}
}

func TestReopenedColumnKeepsItsEpoch(t *testing.T) {
	disk := vfs.NewMem()
	v, _ := columnSetOn(t, disk).CreateColumn(1, "", testColumn)
	v.Advance(wire.ColumnClosed)
	if v.ReopenColumn(1, 1) == nil || v.ReopenColumn(2, 3) == nil || v.ReopenColumn(1, 3) != nil {
		t.Error("only a command from the present epoch to a later epoch may reopen a column")
	}
	v, _ = columnSetOn(t, disk.Image(vfs.LoseUnsynced, nil)).Volume(1)
	if err := v.PutFragment(fragmentOf(1, 9), v.Column().Epoch); err != nil || v.Column().Epoch != 3 {
		t.Errorf("%+v: %v", v.Column(), err)
	}
	if err := v.PutFragment(fragmentOf(2, 9), 1); !errors.Is(err, stripe.ErrOtherColumn) {
		t.Errorf("a put from before the reopening: %v", err)
	}
	if v.Advance(wire.ColumnFormer); !errors.Is(v.ReopenColumn(3, 4), stripe.ErrFormer) {
		t.Error("a former column is reopened")
	}
}
