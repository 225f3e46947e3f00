package pause

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLoopsShareTheirTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		midnight := time.Now()
		For(t.Context(), 70*time.Millisecond)
		for _, want := range []time.Duration{200 * time.Millisecond, 400 * time.Millisecond} {
			if got := (<-Tick(200 * time.Millisecond)).Sub(midnight); got != want {
				t.Errorf("a tick at %v, want %v", got, want)
			}
		}
		if !ForTick(t.Context(), time.Second) || time.Since(midnight) != time.Second {
			t.Errorf("a tick at %v, want 1s", time.Since(midnight))
		}
	})
}
