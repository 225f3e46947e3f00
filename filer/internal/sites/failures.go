package sites

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weed/internal/wire"
)

const (
	// maxFailing bounds the keys whose failures are remembered. Further keys are tried in every pass.
	maxFailing = 10_000
	maxBackoff = 5 * time.Minute
	// After a larger message was lost, messages have at most narrowBytes for some time. That passes nginx with its default of 1 MiB.
	narrowBytes, narrowFor = 960 << 10, time.Hour
)

// failure is what a sender remembers of a key that has failed.
type failure struct {
	text    string
	count   int
	next    time.Time
	stalls  int  // messages that got no response in time
	lasting bool // it is reported whatever its count is
	full    bool // the cause is errFull
}

func (h *home) noteOutcome(key string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if errors.Is(err, errFreeing) { // the key keeps its mark, and gets no backoff
		h.restUntil = h.Now().Add(freeingRest)
		return
	}
	f := h.failing[key]
	if err == nil || f == nil && len(h.failing) >= maxFailing {
		delete(h.failing, key)
		return
	}
	if f == nil {
		f = &failure{}
		h.failing[key] = f
	}
	f.full = errors.Is(err, errFull)
	f.text, f.count, f.next = textOf(err), f.count+1, h.Now().Add(min(250*time.Millisecond<<min(f.count, 20), maxBackoff))
}

// failingKeys returns some keys that have failed repeatedly. A key fails once or twice when it overtakes the settings that it needs.
func (h *home) failingKeys() (list []wire.FailingKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(h.failing)) {
		// The link reports a full mirror once, and not for each key.
		if f := h.failing[key]; (f.count > 3 || f.lasting) && !f.full && len(list) < 10 {
			list = append(list, wire.FailingKey{Key: shortKey(key), Error: f.text})
		}
	}
	return list
}

// retryNow ends the backoff of all keys.
func (h *home) retryNow() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range h.failing {
		f.next = time.Time{}
	}
}

// lostMessage is the error of a message that got no response. It is errInFlight.
type lostMessage struct {
	*message
	cause error
}

func (l *lostMessage) Unwrap() []error { return []error{errInFlight, l.cause} }

// Error names the likely cause.
func (l *lostMessage) Error() string {
	size := fmt.Sprintf("%.1f MiB", float64(l.bytes)/(1<<20))
	switch {
	case errors.Is(l.cause, errStalled):
		return fmt.Sprintf("a request of %s got no response in time, and begins again. A proxy probably buffers it: nginx needs proxy_request_buffering off (%v)", size, l.cause)
	case l.bytes > narrowBytes:
		return fmt.Sprintf("a request of %s has failed, and begins again. A proxy probably limits bodies: nginx needs client_max_body_size 0 (%v)", size, l.cause)
	}
	return fmt.Sprintf("%v: %v", errInFlight, l.cause)
}

// noteLost counts a lost message against its keys. alone says that the link has worked right afterwards, so the message was the cause.
func (h *home) noteLost(l *lostMessage, alone bool) {
	for i := range l.plans {
		h.noteOutcome(l.plans[i].Key, l)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if l.bytes > narrowBytes && alone {
		h.narrowUntil = h.Now().Add(narrowFor)
	}
	stalled := errors.Is(l.cause, errStalled)
	for i := range l.plans {
		if f := h.failing[l.plans[i].Key]; f != nil {
			// An attempt may take minutes, so it must not take four of them until the key is reported.
			if f.lasting = f.count > 1 || stalled && alone; stalled {
				f.stalls++
			}
		}
	}
}

func (h *home) stallsOf(key string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	if f := h.failing[key]; f != nil {
		return f.stalls
	}
	return 0
}

func (h *home) messageLimit() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.Now().Before(h.narrowUntil) {
		return narrowBytes
	}
	return messageBytes
}
