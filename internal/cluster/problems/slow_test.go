package problems

import (
	"slices"
	"testing"

	"weed/internal/wire"
)

func TestSlowIsNotLost(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*store)
		want   []Kind
	}{
		"alone":                {func(*store) {}, []Kind{ServersSlow}},
		"silent for too long":  {func(s *store) { s.Servers[0].Slow = false }, []Kind{VolumesUnreadable, ServerDown}},
		"beside a dead server": {func(s *store) { s.Servers[1].DownSince = 1 }, []Kind{VolumesUnreadable, ServerDown, ServerDown}},
		"beside an older loss": {func(s *store) { s.Troubles[0].Since -= 60 }, []Kind{VolumesUnreadable, ServersSlow}},
	} {
		s := healthyStore()
		withTrouble(wire.TroubleAway, 0, 2)(s)
		s.Servers[0].DownSince, s.Servers[0].Slow, s.Troubles[0].Since = testTime.Unix(), true, testTime.Unix()-10
		c.change(s)
		var got []Kind
		for _, p := range Of(&s.ClusterStatus, &s.Overview, testTime) {
			got = append(got, p.Kind)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
