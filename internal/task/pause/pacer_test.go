package pause

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacerSharesTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Pacer{BytesPerSecond: 1000}
		from := time.Now()
		var readers sync.WaitGroup
		for range 4 {
			readers.Go(func() {
				for range 25 {
					if err := p.Wait(t.Context(), 100); err != nil {
						t.Error(err)
					}
				}
			})
		}
		readers.Wait()
		if took := time.Since(from); took < 9*time.Second || took > 10*time.Second {
			t.Errorf("10000 bytes in %v", took)
		}
		time.Sleep(time.Hour) // does not allow a burst
		from = time.Now()
		for range 11 {
			_ = p.Wait(t.Context(), 100)
		}
		if took := time.Since(from); took != time.Second {
			t.Errorf("after a rest 1100 bytes took %v", took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := p.Wait(ctx, 100); !errors.Is(err, context.Canceled) {
			t.Errorf("not ended: %v", err)
		}
	})
}
