package steps

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestStuckStepsAreBoundedAndLeaveTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var diskOut atomic.Bool
		var begun atomic.Int32
		var steps sync.WaitGroup
		w, thaw := NewRunner(diskOut.Load, nil, 1), make(chan struct{})
		for range 2 * (maxBulk + maxStuck) {
			steps.Go(func() {
				_ = (&Step{runner: w, ctx: t.Context()}).InBulk(func() error {
					begun.Add(1)
					<-thaw
					return nil
				})
			})
		}
		for _, want := range []int32{maxBulk, maxBulk + maxStuck} {
			if time.Sleep(time.Hour); begun.Load() != want {
				t.Errorf("a disk is out: %v; %d steps have begun, want %d", diskOut.Load(), begun.Load(), want)
			}
			diskOut.Store(true)
		}
		close(thaw)
		if steps.Wait(); len(w.bulk)+len(w.stuck) > 0 {
			t.Error("a slot is still taken")
		}
	})
}
