package registry

import (
	"sync"
	"time"
)

const (
	// maxReported bounds the copies in the full reports in flight. After a change of leader, all servers must send a full report. If all did
	// so at once, each report would time out.
	maxReported = 20_000
	// slotTime is how long a server may take to begin with its report.
	slotTime = 2 * time.Second
)

// reportSlots bound how many volume servers send a full report at a time. The others ask again with each heartbeat.
type reportSlots struct {
	mu     sync.Mutex
	open   map[string]reportSlot // by the name of the server
	copies int                   // sum over open
}

type reportSlot struct {
	copies int
	until  time.Time
}

// begin reports whether a server with so many copies gets a slot.
func (t *reportSlots) begin(server string, copies int, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drop(server)
	if t.copies > 0 && t.copies+copies > maxReported {
		for name, one := range t.open {
			if now.After(one.until) {
				t.drop(name)
			}
		}
		if t.copies > 0 && t.copies+copies > maxReported {
			return false
		}
	}
	if t.open == nil {
		t.open = map[string]reportSlot{}
	}
	t.open[server] = reportSlot{copies, now.Add(slotTime)}
	t.copies += copies
	return true
}

// end frees the slot of a server, if it has one.
func (t *reportSlots) end(server string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drop(server)
}

func (t *reportSlots) drop(server string) {
	t.copies -= t.open[server].copies
	delete(t.open, server)
}
