package httpx

import (
	"strings"
	"testing"
	"time"
)

// Stalled clients hold the whole budget. The youngest of them loses its request to a quick one, and the oldest finishes.
func TestSlowBodiesAreEvicted(t *testing.T) {
	for name, size := range map[string]int{"small": maxHeapBytes, "large": 2 * growStepBytes} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			budget := NewBudget(int64(2*size), deadline)
			s := start(t, Config{Handler: echoSize(budget, int64(size))})
			request := put(size) + strings.Repeat("x", size)
			var stalled [2]*client
			for i := range stalled {
				stalled[i] = dial(t, s.addr).send(request[:len(request)-1])
				eventually(t, "the body has arrived but for a byte", func() bool { return budget.InUse() == int64((i+1)*size) })
			}
			eventually(t, "both count as slow", func() bool { return budget.slowBodies() == 2 })
			dial(t, s.addr).send(put(1)+"x").read("PUT").want(t, 201)
			if got := stalled[1].read("PUT").want(t, 429); got.Header.Get("Retry-After") == "" || !got.Close {
				t.Errorf("headers %v, closed: %v", got.Header, got.Close)
			}
			stalled[0].send("x").read("PUT").want(t, 201)
		})
	}
}

func (b *Budget) slowBodies() (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for a := range b.reading {
		if time.Since(a.stepBegan) >= slowStep {
			n++
		}
	}
	return n
}

// A client that reads only after it has sent its whole body gets the response, too, and no reset.
func TestEvictedClientMayFinishSending(t *testing.T) {
	const size = 32 << 20 // more than the sockets buffer
	budget := NewBudget(size, deadline)
	s := start(t, Config{Handler: echoSize(budget, size)})
	// The server waits only briefly for a quiet client, and a busy machine may need longer to allocate this.
	rest := make([]byte, size-2*growStepBytes)
	slow := dial(t, s.addr).send(put(size) + strings.Repeat("x", 2*growStepBytes))
	eventually(t, "it counts as slow", func() bool { return budget.slowBodies() == 1 })
	waiter := &claim{}
	if err := budget.extend(waiter, size); err != nil {
		t.Fatal(err)
	}
	if _, err := slow.Write(rest); err != nil {
		t.Fatal(err)
	}
	slow.read("PUT").want(t, 429)
}
