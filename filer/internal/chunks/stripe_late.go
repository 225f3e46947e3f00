package chunks

import (
	"maps"
	"sync"
	"time"

	"weed/internal/wire"
)

const (
	// lateAfter is how long a read waits for a column before it computes the fragment.
	lateAfter = 2 * time.Second
	// avoidTime is the time between two reads that try a late server.
	avoidTime = 10 * time.Second
)

// lateServers remembers the servers whose last fragment did not come in time. A server with a hung disk still responds to the client's probes.
type lateServers struct {
	after time.Duration // lateAfter, but in tests
	limit time.Duration // pause.Limit, but in tests

	mu    sync.Mutex
	tried map[string]time.Time // by address
}

func (l *lateServers) note(host string, late bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.tried, func(h string, at time.Time) bool { return h == host || time.Since(at) > 6*avoidTime })
	if late {
		l.tried[host] = time.Now()
	}
}

func (l *lateServers) has(host string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.tried[host].IsZero()
}

// patience says how long a read waits for a column's server, with 0 for no limit, or that the read avoids the server.
func (l *lateServers) patience(set *wire.SetLocation, host string) (timeout time.Duration, avoided bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	count := 0
	for _, column := range set.Columns {
		if _, late := l.tried[column.URL]; late {
			count++
		}
	}
	at, late := l.tried[host]
	switch {
	case count > set.Parity: // the store is overloaded, and each computed fragment would add k reads
		return 0, false
	case late && time.Since(at) < avoidTime:
		return 0, true
	case late:
		l.tried[host] = time.Now()
	}
	return l.after, false
}
