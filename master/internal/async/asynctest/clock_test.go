package asynctest

import (
	"sync/atomic"
	"testing"
	"time"

	"weed/master/internal/async"
)

// A tick triggers a chain of controllers, and the last controller starts a job.
func TestAdvanceWaitsForAllThatATickTriggers(t *testing.T) {
	clock := NewClock()
	jobs := &async.Jobs{Clock: clock}
	t.Cleanup(jobs.Close)
	var calls atomic.Int64
	trigger := func() { jobs.Start(func() { async.Each(clock, 2, func(int) { calls.Add(1) }) }) }
	for range 5 {
		due, next := make(chan struct{}, 1), trigger
		jobs.Start(func() {
			for clock.Wait(t.Context(), async.Never, due) == async.Signaled {
				next()
			}
		})
		trigger = func() { async.Kick(due) }
	}
	jobs.Start(func() {
		for tick := async.NewTicker(clock, time.Second); tick.Next(t.Context()); {
			trigger()
		}
	})
	for range 1000 {
		clock.Advance(3 * time.Second)
		if got := calls.Swap(0); got != 6 {
			t.Fatalf("%d calls after three ticks", got)
		}
		clock.Do(trigger)
		if got := calls.Swap(0); got != 2 {
			t.Fatalf("%d calls after a request", got)
		}
	}
}

func TestTimePassesOnlyWhileARequestWaits(t *testing.T) {
	clock := NewClock()
	end := clock.Now().Add(time.Minute)
	clock.Do(func() { clock.Wait(t.Context(), end, nil) })
	clock.Do(func() { clock.Do(func() {}) })
	if got := clock.Now(); !got.Equal(end) {
		t.Errorf("the time is %v, want %v", got, end)
	}
}
