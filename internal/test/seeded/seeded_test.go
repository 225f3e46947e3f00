package seeded

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestChecksRepeatTheirCases(t *testing.T) {
	var runs [2][]uint64
	for i := range runs {
		Check(t, func(t *rapid.T) { runs[i] = append(runs[i], rapid.Uint64().Draw(t, "n")) })
	}
	if len(runs[0]) == 0 || !slices.Equal(runs[0], runs[1]) {
		t.Errorf("two checks have drawn %v and %v", runs[0], runs[1])
	}
}

func TestVariableGivesTheSeed(t *testing.T) {
	for text, want := range map[string]uint64{"": 1, "77": 77} {
		if t.Setenv(variable, text); Seed() != want {
			t.Errorf("%q gives the seed %d, want %d", text, Seed(), want)
		}
	}
}
