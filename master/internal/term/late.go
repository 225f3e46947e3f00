package term

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/internal/task/pause"
)

// LateServers are the volume servers whose last probe has timed out. Unlike a server that refuses connections, they may only be busy.
type LateServers struct {
	mu    sync.Mutex
	noted map[string]time.Time // by name
}

// IsTimeout reports whether a request to a server has failed only for lack of time.
func IsTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrLate)
}

// Note records whether a server is late.
func (l *LateServers) Note(server string, late bool, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.noted == nil {
		l.noted = map[string]time.Time{}
	}
	if l.noted[server] = now; !late {
		delete(l.noted, server)
	}
}

// Recent returns the servers for which a request may still wait.
func (l *LateServers) Recent(now time.Time) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.noted, func(_ string, at time.Time) bool { return now.Sub(at) > pause.Limit })
	return slices.Collect(maps.Keys(l.noted))
}
