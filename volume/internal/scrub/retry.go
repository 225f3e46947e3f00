package scrub

import (
	"context"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/task/pause"
	"weed/storage"
	"weed/volume/internal/core"
)

// firstRetry is when a repair that has failed is first tried again. The pause then doubles up to scrubRetry.
const firstRetry = 5 * time.Second

// failedRepairs is the damage that a pass could not repair. Mostly the other copy was down, as after a power cut. The volume must not wait a day
// for its next pass then. Reading the whole log at each attempt would be too expensive, so only the repairs are repeated.
type failedRepairs struct {
	damage     []storage.Damage
	generation string // of the file that the offsets are meant for

	// Only retryRepairs uses these fields.
	waited, wait time.Duration
}

// retryRepairs runs until ctx ends. It runs beside the passes, because a pass of another volume may take an hour.
func (s *Scrubber) retryRepairs(ctx context.Context) {
	for pause.For(ctx, firstRetry) {
		s.forgetDeleted()
		for id, failed := range s.failedRepairs() {
			if failed.waited += firstRetry; failed.waited < failed.wait {
				continue
			}
			failed.waited, failed.wait = 0, min(2*max(failed.wait, firstRetry), scrubRetry)
			if s.isWorthAPass(id, failed) {
				s.Order(id)
			}
		}
	}
}

func (s *Scrubber) failedRepairs() map[blob.VolumeID]*failedRepairs {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[blob.VolumeID]*failedRepairs{}
	for id, state := range s.volumes {
		if state.failed != nil && !state.ordered && s.reading != id {
			all[id] = state.failed
		}
	}
	return all
}

// isWorthAPass reports whether one of the repairs succeeds now, or the damaged file was replaced.
func (s *Scrubber) isWorthAPass(id blob.VolumeID, failed *failedRepairs) bool {
	v, _, end, err := s.target.Extent(id)
	return err == nil && (core.Generation(v.Origin()) != failed.generation ||
		slices.ContainsFunc(failed.damage, func(d storage.Damage) bool { return s.target.Repair(v, d, end) == nil }))
}

// keepFailed replaces what an earlier pass has left.
func (s *Scrubber) keepFailed(state *scrubState, failed *failedRepairs) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state.failed = nil; len(failed.damage) > 0 {
		state.failed = failed
	}
}
