package registry

import (
	"sync"
	"time"
)

const (
	// maxTold is how many copies are told of at a time by servers that report everything. After a change of leaders all have
	// to; if all did at once, none would be heard before it gives up.
	maxTold = 20_000
	// turnTime is how long a server may take to begin with its report.
	turnTime = 2 * time.Second
)

// turns bound how many volume servers report everything at a time. The others ask again with each heartbeat.
type turns struct {
	mu     sync.Mutex
	open   map[string]turn // by the name of the server
	copies int             // of all of them
}

type turn struct {
	copies int
	until  time.Time
}

// begin reports whether it is the turn of a server with so many copies.
func (t *turns) begin(server string, copies int, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drop(server)
	if t.copies > 0 && t.copies+copies > maxTold {
		for name, one := range t.open {
			if now.After(one.until) {
				t.drop(name)
			}
		}
		if t.copies > 0 && t.copies+copies > maxTold {
			return false
		}
	}
	if t.open == nil {
		t.open = map[string]turn{}
	}
	t.open[server] = turn{copies, now.Add(turnTime)}
	t.copies += copies
	return true
}

// end ends the turn of a server, if it has one.
func (t *turns) end(server string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drop(server)
}

func (t *turns) drop(server string) {
	t.copies -= t.open[server].copies
	delete(t.open, server)
}
