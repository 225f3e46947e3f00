package foreign

import (
	"testing"

	"weed/internal/wire"
)

// A volume may go on from a compacted copy that was only half filled. The complete copy then has records that the volume lacks.
func TestOriginVouchesOnlyForLogsThatHaveReachedItsFloor(t *testing.T) {
	origin, first := wire.Origin{Revision: 1, Floor: 800}, []wire.Era{{Epoch: 1, Start: 8}}
	again := []wire.Era{first[0], {Epoch: 9, Start: 400}}
	for name, c := range map[string]struct {
		own, theirs  []wire.Era
		length, want int64
	}{
		"half filled":                  {again, first, 400, 400},
		"grown since":                  {again, first, 1600, 400},
		"half filled, without history": {nil, first, 400, 400},
		"a seeded copy":                {again, nil, 1600, 800},
		"the common era is forgotten":  {again[1:], first, 1600, 800},
	} {
		got, _ := divergence(&wire.OrphanLog{Origin: origin, History: c.own, Length: c.length}, &wire.OrphanLog{Origin: origin, History: c.theirs, Length: 800})
		if got != c.want {
			t.Errorf("%s: the logs are equal up to %d, want %d", name, got, c.want)
		}
	}
}
