// Package outage logs a trouble once however often it is met, and once when it is over. What is over soon is not logged
// at all: servers that are started together wait for each other, and a new leader takes a moment to be elected.
//
// It owns no goroutine: whoever meets the trouble says so each time.
//
//	away := outage.New(logger, outage.Grace, "no master answers", "a master answers again")
//	…
//	away.Note(ask())
package outage

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"time"
)

// Grace is how long servers may wait for each other before that is worth a line.
const Grace = 10 * time.Second

// An Outage is one trouble that comes and goes. Its methods may be called concurrently.
type Outage struct {
	log         *slog.Logger
	grace       time.Duration
	began, over string     // messages
	level       slog.Level // of began

	mu    sync.Mutex
	since time.Time // of the first Fail, zero while all is well
	told  bool
}

// New returns an Outage that is logged as began after grace, a warning, and as over at its end.
func New(log *slog.Logger, grace time.Duration, began, over string) *Outage {
	return &Outage{log: log, grace: grace, began: began, over: over, level: slog.LevelWarn}
}

// Note takes the outcome of what was tried: an error is the trouble, nil its end. The attributes are added to the line,
// if there is one.
func (o *Outage) Note(err error, attrs ...any) { o.note(4, err, attrs) }

// note is Note for a caller so many frames above runtime.Callers.
func (o *Outage) note(caller int, err error, attrs []any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err == nil {
		if o.told && o.over != "" {
			o.write(caller, slog.LevelInfo, o.over, append(attrs, "lasted", time.Since(o.since).Round(time.Second)))
		}
		o.since, o.told = time.Time{}, false
		return
	}
	if o.since.IsZero() {
		o.since = time.Now()
	}
	if !o.told && time.Since(o.since) >= o.grace {
		o.told = true
		o.write(caller, o.level, o.began, append([]any{"error", err}, attrs...))
	}
}

// write logs a line as the caller's of Note.
func (o *Outage) write(caller int, level slog.Level, message string, attrs []any) {
	ctx := context.Background()
	if !o.log.Enabled(ctx, level) {
		return
	}
	var callers [1]uintptr
	runtime.Callers(caller, callers[:]) // 1 is write, 2 note
	line := slog.NewRecord(time.Now(), level, message, callers[0])
	line.Add(attrs...)
	_ = o.log.Handler().Handle(ctx, line) // as slog does
}
