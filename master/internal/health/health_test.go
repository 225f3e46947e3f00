package health

import (
	"testing"
	"time"

	"weed/internal/wire"
	"weed/topology"
)

// A disk loses 1 GiB an hour for ten hours, from 252. Garbage takes another GiB in each hour.
func TestForecast(t *testing.T) {
	var g Growth
	begun := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	full := begun.Add(252 * time.Hour).Unix()
	want := map[time.Duration]int64{time.Hour / 2: 0, time.Hour: full, 10 * time.Hour: full, 35 * time.Hour: 0}
	for passed := time.Duration(0); passed < 48*time.Hour; passed += time.Minute {
		now, disks := begun.Add(passed), []wire.Disk{{Dir: "/d", SpareBytes: 252<<30 - uint64(min(passed.Hours(), 10)*(1<<30))}}
		garbage := uint64(passed.Hours() * (1 << 30))
		disks[0].SpareBytes -= garbage
		g.sample(now, func(f func(topology.ServerStatus)) {
			f(topology.ServerStatus{Location: &topology.Location{}, Disks: disks})
		}, func() map[string]uint64 { return map[string]uint64{"": garbage} })
		got := g.Forecast("", disks, garbage, now)[0].FullAtSecond
		if at, checked := want[passed]; checked && got != at {
			t.Errorf("after %v: %d, want %d", passed, got, at)
		}
	}
	if n := len(g.disks[diskKey{dir: "/d"}]); n > 100 {
		t.Errorf("%d samples", n)
	}
}

func TestManyComplaintsDoNotHideUnreadableVolumes(t *testing.T) {
	all := tally{}
	for i := range 2 * maxComplaints {
		all.of(diagnosisf(wire.TroubleCopyMissing, nil, "reason %d", i))
	}
	if got := all.of(diagnosisf(wire.TroubleAway, nil, "gone")); got.Kind != wire.TroubleAway || len(all) != maxComplaints+2 {
		t.Errorf("%+v among %d", got, len(all))
	}
}
