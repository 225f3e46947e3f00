package registry

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Recent holds reports that their senders repeat in each heartbeat interval.
type Recent[Report any] struct {
	mu    sync.Mutex
	heard map[string]dated[Report] // by sender
}

type dated[Report any] struct {
	report Report
	at     time.Time
}

// Note takes a report.
func (r *Recent[Report]) Note(sender string, report Report, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.heard == nil {
		r.heard = map[string]dated[Report]{}
	}
	if delete(r.heard, sender); len(r.heard) < maxFronts {
		r.heard[sender] = dated[Report]{report, now}
	}
}

// List returns the reports of the last three heartbeat intervals, sorted by sender.
func (r *Recent[Report]) List(now time.Time, pulse time.Duration) (all []Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.heard, func(_ string, d dated[Report]) bool { return now.Sub(d.at) > 3*pulse })
	for _, sender := range slices.Sorted(maps.Keys(r.heard)) {
		all = append(all, r.heard[sender].report)
	}
	return all
}

// Of returns the report of a sender, unless it is older than maxAge.
func (r *Recent[Report]) Of(sender string, now time.Time, maxAge time.Duration) (_ Report, heard bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d, heard := r.heard[sender]
	return d.report, heard && now.Sub(d.at) <= maxAge
}
