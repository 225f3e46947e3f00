package plan

import (
	"testing"

	"weed/internal/wire"
)

func TestOneOldColumnDoesNotCountAsData(t *testing.T) {
	f := closedSet(4)
	f.Reports[1].SizeBytes, f.Reports[2].SizeBytes = 9000, 100
	if got := f.Describe().Size; got != 1000 {
		t.Errorf("two columns of 500 bytes have %d bytes", got)
	}
}

func TestTheLastReadableColumnsAreNeeded(t *testing.T) {
	for _, c := range []struct {
		states []string
		needed bool // the first
	}{
		{[]string{"read-only", "failed"}, false},
		{[]string{"read-only", "failed", "failed"}, true},
		{[]string{"read-only", "read-only", "read-only"}, true},
		{[]string{"failed", "failed", "read-only"}, false},
		{[]string{"failed", "failed", "failed"}, true},
	} {
		f := closedSet(4)
		for position, state := range c.states {
			f.holder(position).Disks = []wire.Disk{{State: state}}
			f.Reports[position].ReadOnly, f.Reports[position].ReadOnlyCauses = true, wire.ReadOnlyDisk
		}
		if f.Needs(&f.Reports[0]) != c.needed {
			t.Errorf("%+v is wrong", c)
		}
	}
}
