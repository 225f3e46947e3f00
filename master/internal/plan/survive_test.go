package plan

import (
	"strings"
	"testing"

	"weed/internal/cluster/space"
	"weed/master/state"
)

func TestSchemesThatSurviveTwoLosses(t *testing.T) {
	for disks, want := range map[int]string{5: "3+2", 6: "4+2", 7: "4+2", 8: "6+2", 13: "6+2", 14: "10+2", 24: "10+2"} {
		f := factsOf(strings.Repeat("a1 ", disks), "002", "auto")
		f.Wide = true
		if code, err := f.choose(); err != nil || code.Scheme.String() != want {
			t.Errorf("%d disks: %s, %v", disks, code.Scheme, err)
		}
	}
	if code, _ := factsOf(strings.Repeat("a1 ", 24), "002", "auto").choose(); code.Scheme != (state.Scheme{Data: 6, Parity: 2}) {
		t.Errorf("-erasure=auto chooses %s", code.Scheme)
	}
}

func TestSpaceDecidesWhenToEncode(t *testing.T) {
	for name, c := range map[string]struct {
		survives  bool
		spare     int64
		sizeBytes uint64
		sealed    bool
	}{
		"a disk is nearly full":    {true, 1 << 30, 1 << 28, true},
		"there is space":           {true, 4 << 30, 1 << 28, false},
		"the volume is too small":  {true, 1 << 30, 1 << 20, false},
		"only -erasure=auto is on": {false, 1 << 30, 1 << 28, false},
		"its disk is full":         {false, -1, 1 << 28, true},
	} {
		f := factsOf("a1 a1 a1 a1 a1", "002", "auto")
		for _, s := range f.Servers {
			s.Free.Spare = max(c.spare, 1<<30)
		}
		for i := range f.Members {
			f.Members[i].SizeBytes, f.Members[i].ModifiedAtSecond = c.sizeBytes, f.Now.Unix()
		}
		if f.Servers[0].Free.Spare = c.spare; c.survives {
			f.Losses = 1
		}
		f.measureIntake(3)
		if o := decideCode(f); (len(o.Steps) == 1 && o.Steps[0].Change.Erasure.Sealed) != c.sealed {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

func TestOneSmallDiskDoesNotMakeTheStoreTight(t *testing.T) {
	f := factsOf("a1 a1 a1 a1 a1 a1", "002", "auto")
	f.Losses, f.Servers[5].Free = 1, space.Free{Spare: -1, Volume: 1 << 26}
	for i := range f.Members {
		f.Members[i].SizeBytes, f.Members[i].ModifiedAtSecond = 1<<29, f.Now.Unix()
	}
	if f.measureIntake(3); f.Tight || len(decideCode(f).Steps) > 0 {
		t.Errorf("tight is %t: %+v", f.Tight, decideCode(f))
	}
}

func TestVolumeThatEntersAnEpochIsNotUnreadable(t *testing.T) {
	f := factsOf("a1 a1 a1", "001", "off")
	if f.entersEpoch() {
		t.Error("all members have reported the epoch")
	}
	if f.Volume.Epoch++; !f.entersEpoch() {
		t.Error("no member has reported the new epoch")
	}
	if f.Members[0].Reported = false; f.entersEpoch() {
		t.Error("a member is missing")
	}
}
