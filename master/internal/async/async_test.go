package async

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTickerKeepsItsPhase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		clock, began, signal := RealTime{}, time.Now(), make(chan struct{}, 1)
		tick := NewTicker(clock, 10*time.Second)
		want := func(cause Cause, second int) {
			t.Helper()
			if got := tick.NextOr(ctx, signal); got != cause || time.Since(began) != time.Duration(second)*time.Second {
				t.Fatalf("cause %d after %v, want %d after %d s", got, time.Since(began), cause, second)
			}
		}
		time.AfterFunc(3*time.Second, func() { Kick(signal) })
		want(Signaled, 3)
		want(TimeUp, 10)
		clock.Wait(ctx, began.Add(45*time.Second), nil) // a slow round
		want(TimeUp, 45)
		want(TimeUp, 50)
		cancel()
		want(Canceled, 50)
	})
}

func TestEachBoundsTheCallsInParallel(t *testing.T) {
	for n, seconds := range map[int]int{0: 0, 1: 1, ordersAtOnce: 1, 2*ordersAtOnce + 1: 3} {
		synctest.Test(t, func(t *testing.T) {
			clock, began, calls := RealTime{}, time.Now(), make([]int, n)
			Each(clock, n, func(i int) {
				clock.Wait(t.Context(), time.Now().Add(time.Second), nil)
				calls[i]++
			})
			if time.Since(began) != time.Duration(seconds)*time.Second || !slices.Equal(calls, slices.Repeat([]int{1}, n)) {
				t.Errorf("the calls %v took %v, want %d s", calls, time.Since(began), seconds)
			}
		})
	}
}
