package registry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
)

// StateDisks are the directories of masters and filers that no volume server reports.
type StateDisks struct {
	mu    sync.Mutex
	heard map[[2]string]stateDisk // by server and directory
}

type stateDisk struct {
	wire.ServerDisk
	at time.Time
}

// Note takes a report.
func (s *StateDisks) Note(d *wire.ServerDisk, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.heard == nil {
		s.heard = map[[2]string]stateDisk{}
	}
	key := [2]string{d.Server, d.Dir}
	if delete(s.heard, key); len(s.heard) < maxFronts {
		s.heard[key] = stateDisk{*d, now}
	}
}

// List returns the directories that were reported within three heartbeat intervals, sorted by server.
func (s *StateDisks) List(now time.Time, pulse time.Duration) (all []wire.ServerDisk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.heard, func(_ [2]string, d stateDisk) bool { return now.Sub(d.at) > 3*pulse })
	for _, d := range s.heard {
		all = append(all, d.ServerDisk)
	}
	slices.SortFunc(all, func(a, b wire.ServerDisk) int {
		return cmp.Or(cmp.Compare(a.Server, b.Server), cmp.Compare(a.Dir, b.Dir))
	})
	return all
}
