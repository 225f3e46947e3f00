package registry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
)

// maxFailures bounds the list. A few entries are enough to raise the problem.
const maxFailures = 256

// Failures are the failed requests that servers report. The servers repeat their reports, so a new leader inherits nothing.
type Failures struct {
	mu    sync.Mutex
	heard map[failureKey]heardFailure
}

type failureKey struct{ role, server, operation string }

type heardFailure struct {
	wire.Failure
	until time.Time
}

// Note takes a report, which holds for three heartbeat intervals.
func (f *Failures) Note(report []wire.Failure, now time.Time, pulse time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.heard == nil {
		f.heard = map[failureKey]heardFailure{}
	}
	// Series that have ended must not keep ongoing ones out of a full list.
	isFull := len(f.heard) >= maxFailures
	maps.DeleteFunc(f.heard, func(_ failureKey, h heardFailure) bool { return now.After(h.until) || isFull && !h.Ongoing })
	for _, failure := range report {
		key := failureKey{failure.Role, failure.Server, failure.Operation}
		if delete(f.heard, key); failure.Count > 0 && len(f.heard) < maxFailures {
			f.heard[key] = heardFailure{failure, now.Add(3 * pulse)}
		}
	}
}

// List returns the reported failures, the most frequent first.
func (f *Failures) List(now time.Time) (all []wire.Failure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, h := range f.heard {
		if !now.After(h.until) {
			all = append(all, h.Failure)
		}
	}
	slices.SortFunc(all, func(a, b wire.Failure) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Server, b.Server), cmp.Compare(a.Operation, b.Operation))
	})
	return all
}
