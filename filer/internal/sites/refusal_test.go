package sites

import (
	"errors"
	"testing"

	"weed/internal/wire"
)

func TestFullMirrorIsKnownByItsKindOrItsWords(t *testing.T) {
	newer := answer{Failures: []string{"other words", "damaged"}, Refusals: []wire.Refusal{wire.RefusedMirrorFull, ""}}
	older := answer{Failures: []string{textOf(errFull), "damaged"}}
	for _, a := range []*answer{&newer, &older} {
		if full, other := a.failureOf(0), a.failureOf(1); !errors.Is(full, errFull) || other == nil || errors.Is(other, errFull) {
			t.Errorf("%q gives %v, and %v", a.Failures, full, other)
		}
	}
}
