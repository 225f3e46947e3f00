package erasure

import (
	"strings"
	"testing"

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
		survives         bool
		spare, sizeBytes uint64
		sealed           bool
	}{
		"a disk is nearly full":    {true, 1 << 30, 1 << 28, true},
		"there is space":           {true, 4 << 30, 1 << 28, false},
		"the volume is too small":  {true, 1 << 30, 1 << 20, false},
		"only -erasure=auto is on": {false, 1 << 30, 1 << 28, false},
	} {
		f := factsOf("a1 a1 a1 a1 a1", "002", "auto")
		for _, s := range f.servers {
			s.spareBytes = c.spare
		}
		for i := range f.members {
			f.members[i].SizeBytes, f.members[i].ModifiedAtSecond = c.sizeBytes, f.now.Unix()
		}
		f.promises = c.survives
		f.tight = f.isTight()
		if o := decide(f); (len(o.steps) == 1 && o.steps[0].change.Erasure.Sealed) != c.sealed {
			t.Errorf("%s: %+v", name, o)
		}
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
