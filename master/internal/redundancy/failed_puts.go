package redundancy

import (
	"sync"
	"time"

	"weed/master/state"
)

// A gateway stores copies for some seconds after failed puts, and then tries again. So failures are lasting if they go on for failingFor
// without a break of failingBreak. One stall fails many puts at the same moment, and does not count.
const failingFor, failingBreak = 25 * time.Second, 45 * time.Second

// failedPuts has the servers that seem well to the leader, although gateways can't store fragments there. The zero value is empty.
type failedPuts struct {
	mu      sync.Mutex
	servers map[state.ServerID]period
}

type period struct{ first, last time.Time }

func (f *failedPuts) note(server state.ServerID, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.servers == nil {
		f.servers = map[state.ServerID]period{}
	}
	p := f.servers[server]
	if now.Sub(p.last) >= failingBreak {
		p.first = now
	}
	f.servers[server] = period{p.first, now}
}

// lasting returns a server with lasting failures, or "".
func (f *failedPuts) lasting(now time.Time) (server state.ServerID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, p := range f.servers {
		if now.Sub(p.last) >= failingBreak {
			delete(f.servers, name)
		} else if p.last.Sub(p.first) >= failingFor {
			server = max(server, name)
		}
	}
	return server
}
