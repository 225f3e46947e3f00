package registry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
)

// MetadataCopies are the sizes that the copies of the embedded metadata have reported.
type MetadataCopies struct {
	mu    sync.Mutex
	heard map[string]metadataCopy // by server
}

type metadataCopy struct {
	wire.MetadataCopy
	at time.Time
}

// Note takes a report.
func (m *MetadataCopies) Note(c wire.MetadataCopy, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.heard == nil {
		m.heard = map[string]metadataCopy{}
	}
	if delete(m.heard, c.Server); len(m.heard) < maxFronts {
		m.heard[c.Server] = metadataCopy{c, now}
	}
}

// List returns the copies that were reported within three heartbeat intervals, sorted by server.
func (m *MetadataCopies) List(now time.Time, pulse time.Duration) (all []wire.MetadataCopy) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.heard, func(_ string, c metadataCopy) bool { return now.Sub(c.at) > 3*pulse })
	for _, c := range m.heard {
		all = append(all, c.MetadataCopy)
	}
	slices.SortFunc(all, func(a, b wire.MetadataCopy) int { return cmp.Compare(a.Server, b.Server) })
	return all
}
