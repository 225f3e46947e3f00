package outage

import (
	"cmp"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// A Kind is a trouble that many things can have, such as servers that do not answer. Over is "" where the end goes without
// saying.
type Kind struct {
	Began, Over string     // messages
	Level       slog.Level // of Began; 0: a warning
}

const (
	// forgetAfter is how long a trouble is remembered that nobody meets any more: it may have ended unseen, and the next
	// one deserves a line.
	forgetAfter = 10 * time.Minute
	// maxOpen bounds the troubles at one time. When so many have been logged, one more adds nothing.
	maxOpen = 5_000
)

// A Set logs troubles that requests and pulses meet again and again while one cause lasts: each once for each thing that
// has it, without grace, and once at its end.
//
//	var silent = outage.Kind{Began: "a server does not answer", Over: "a server answers again"}
//	…
//	troubles.Note(&silent, address, ask(address), "server", address)
type Set struct {
	log  *slog.Logger
	size atomic.Int64 // of open

	mu    sync.Mutex
	open  map[trouble]*met
	swept time.Time
}

type trouble struct {
	kind  *Kind
	about any // comparable
}

type met struct {
	Outage
	last time.Time // guarded by Set.mu
}

// NewSet returns a Set without troubles.
func NewSet(log *slog.Logger) *Set { return &Set{log: log, open: map[trouble]*met{}} }

// Any reports whether there are troubles. Where every request ends them it spares the arguments of Note.
func (s *Set) Any() bool { return s.size.Load() > 0 }

// Note is that of an Outage, of a kind that the thing about has.
func (s *Set) Note(kind *Kind, about any, err error, attrs ...any) {
	if err == nil && !s.Any() {
		return
	}
	if o := s.take(trouble{kind, about}, err != nil); o != nil {
		o.note(4, err, attrs)
	}
}

// take returns the outage to note something in, nil for none, and forgets it if it is over.
func (s *Set) take(t trouble, lasts bool) *met {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() { s.size.Store(int64(len(s.open))) }()
	now := time.Now()
	if now.Sub(s.swept) >= forgetAfter/10 {
		s.swept = now
		for t, o := range s.open {
			if now.Sub(o.last) >= forgetAfter {
				delete(s.open, t)
			}
		}
	}
	o := s.open[t]
	switch {
	case !lasts:
		delete(s.open, t)
		return o
	case o == nil && len(s.open) >= maxOpen:
		return nil
	case o == nil:
		o = &met{Outage: Outage{log: s.log, began: t.kind.Began, over: t.kind.Over, level: cmp.Or(t.kind.Level, slog.LevelWarn)}}
		s.open[t] = o
	}
	o.last = now
	return o
}
