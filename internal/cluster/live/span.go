package live

import (
	"context"
	"sync"
	"time"
)

// A Phase is a kind of work that takes time.
type Phase uint8

// Phases may overlap, as when an upload stores one chunk while it waits for the next. The time then counts for the phase that is
// listed last. So Metadata gets the time in which a request is in no other phase.
const (
	Metadata Phase = iota
	Checking
	Blobs
	Client
	phases
)

// A Span times one request. Its methods may be called concurrently.
type Span struct {
	// Record belongs to the goroutine that serves the connection.
	Record Record

	mu      sync.Mutex
	since   time.Time // up to which spent is counted
	open    [phases]int
	spent   [phases]time.Duration
	checked bool
	reason  string
}

// Begin returns the span of a request, in the phase Checking.
func Begin(now time.Time) *Span {
	return &Span{Record: Record{Time: now.UTC()}, since: now, open: [phases]int{Checking: 1}}
}

type key struct{}

// With returns a context that carries the span.
func (s *Span) With(ctx context.Context) context.Context {
	if s == nil {
		return ctx
	}
	return context.WithValue(ctx, key{}, s)
}

// Of returns the span of a context, or nil.
func Of(ctx context.Context) *Span {
	s, _ := ctx.Value(key{}).(*Span)
	return s
}

// Enter begins a phase, which lasts until Leave.
func (s *Span) Enter(p Phase) {
	if s != nil {
		s.change(p, 1)
	}
}

// Leave ends a phase.
func (s *Span) Leave(p Phase) {
	if s != nil {
		s.change(p, -1)
	}
}

func (s *Span) change(p Phase, by int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count()
	s.open[p] += by
}

// count adds the time since the last change to the current phase.
func (s *Span) count() {
	p, now := Client, time.Now()
	for p > Metadata && s.open[p] == 0 {
		p--
	}
	s.spent[p] += now.Sub(s.since)
	s.since = now
}

// Checked ends the phase in which a request begins. Further calls do nothing.
func (s *Span) Checked() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.checked {
		s.count()
		s.checked = true
		s.open[Checking]--
	}
}

// Fail notes why the request has failed. The first reason stays, because later failures follow from it.
func (s *Span) Fail(reason string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reason == "" {
		s.reason = reason
	}
}

// end returns the complete record.
func (s *Span) end() *Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count()
	var total time.Duration
	for p := range s.spent {
		s.spent[p] = s.spent[p].Round(time.Microsecond)
		total += s.spent[p]
	}
	seconds := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1e6 }
	r := s.Record
	r.Reason = s.reason
	r.Seconds = Seconds{Total: seconds(total), Checking: seconds(s.spent[Checking]), Metadata: seconds(s.spent[Metadata]),
		Blobs: seconds(s.spent[Blobs]), Client: seconds(s.spent[Client])}
	return &r
}
