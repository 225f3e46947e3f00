package node

import (
	"testing"

	"weed/master/state"
)

func TestMastersAreAskedUntilTheyKnowAll(t *testing.T) {
	asked := 0
	var k knowledge
	for range 3 {
		if k.of("a:1", state.Kinds(), func(string) int { asked++; return 13 }) != 13 {
			t.Error("forgotten")
		}
	}
	k.of("a:1", state.Kinds(), func(string) int { asked++; return state.Kinds() })
	k.of("a:1", state.Kinds(), func(string) int { asked++; return 0 })
	if asked != 4 || k.of("a:1", state.Kinds(), nil) != state.Kinds() {
		t.Errorf("asked %d times", asked)
	}
}
