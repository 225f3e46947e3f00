package erasure

import (
	"strings"
	"testing"

	"weed/internal/cluster/space"
	"weed/master/state"
)

func TestSchemesThatSurviveTwoLosses(t *testing.T) {
	for disks, want := range map[int]string{5: "3+2", 6: "4+2", 7: "4+2", 8: "6+2", 13: "6+2", 14: "10+2", 24: "10+2"} {
		f := factsOf(strings.Repeat("a1 ", disks), "002", "auto")
		f.wide = true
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
		for _, s := range f.servers {
			s.free.Spare = max(c.spare, 1<<30)
		}
		for i := range f.members {
			f.members[i].SizeBytes, f.members[i].ModifiedAtSecond = c.sizeBytes, f.now.Unix()
		}
		f.promises, f.servers[0].free.Spare = c.survives, c.spare
		f.measureIntake(3)
		if o := decide(f); (len(o.steps) == 1 && o.steps[0].change.Erasure.Sealed) != c.sealed {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

func TestOneSmallDiskDoesNotMakeTheStoreTight(t *testing.T) {
	f := factsOf("a1 a1 a1 a1 a1 a1", "002", "auto")
	f.promises, f.servers[5].free = true, space.Free{Spare: -1, Volume: 1 << 26}
	for i := range f.members {
		f.members[i].SizeBytes, f.members[i].ModifiedAtSecond = 1<<29, f.now.Unix()
	}
	if f.measureIntake(3); f.tight || len(decide(f).steps) > 0 {
		t.Errorf("tight is %t: %+v", f.tight, decide(f))
	}
}

func TestVolumeThatEntersAnEpochIsNotUnreadable(t *testing.T) {
	f := factsOf("a1 a1 a1", "001", "off")
	if f.entersEpoch() {
		t.Error("all members have reported the epoch")
	}
	if f.volume.Epoch++; !f.entersEpoch() {
		t.Error("no member has reported the new epoch")
	}
	if f.members[0].reported = false; f.entersEpoch() {
		t.Error("a member is missing")
	}
}
