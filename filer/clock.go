package filer

import (
	"context"
	"sync"
	"time"

	"weed/filer/internal/httpapi"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// searchEvery is the time between two searches for something that expires, while the clock is in doubt.
const searchEvery = time.Minute

func (d *Deps) stamp() time.Time   { return d.Clock.Stamp(d.Now()) }
func (d *Deps) cutoff() time.Time  { return d.Clock.Cutoff(d.Now()) }
func (d *Deps) trusted() time.Time { return d.Clock.Trusted(d.Now()) }

// awaitClock returns false if ctx ends before a master has responded.
func (d *Deps) awaitClock(ctx context.Context) bool {
	for d.Clock.Awaits() && pause.For(ctx, lookEvery) {
	}
	return ctx.Err() == nil
}

// fetchClock asks all masters for the trusted time until one has it, and logs doubts until stop is called. It waits briefly for the first
// responses, so that a wrong clock does not date the first writes.
func (r *storeReporter) fetchClock(ctx context.Context, masters []string) (stop func()) {
	clock := r.deps.Clock
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() { clock.Keep(ctx, r.deps.Now, r.log, 0, nil) })
	asked := make(chan struct{}, len(masters))
	for _, master := range masters {
		group.Go(func() {
			r.askClock(ctx, master)
			asked <- struct{}{}
			for clock.Awaits() && pause.For(ctx, lookEvery) {
				r.askClock(ctx, master)
			}
		})
	}
	for i := 0; i < len(masters) && clock.Awaits(); i++ {
		<-asked
	}
	return func() {
		cancel()
		group.Wait()
	}
}

func (r *storeReporter) askClock(ctx context.Context, master string) {
	ctx, cancel := context.WithTimeout(ctx, verdictWait)
	defer cancel()
	var theirs wire.TrustedTime
	if r.masters.PostJSON(ctx, master, wire.PathClock, wire.ClockReport{}, &theirs) == nil { // Backend.watch logs masters that are away
		r.deps.Clock.Recall(theirs, r.deps.Now())
	}
}

// reportClock returns nil for a server without a trusted time.
func (r *storeReporter) reportClock(ctx context.Context) *wire.ClockReport {
	clock, now := r.deps.Clock, r.deps.Now()
	if clock == nil {
		return nil
	}
	if !clock.InDoubt(now) {
		r.expires, r.searched = false, time.Time{}
	} else if time.Since(r.searched) >= searchEvery {
		ctx, cancel := context.WithTimeout(ctx, watchTime/2) // the rest is for the report
		defer cancel()
		found, err := hasExpiring(ctx, r.store)
		if r.expires = found || err != nil; err == nil || ctx.Err() != nil {
			r.searched = time.Now()
		}
	}
	report := clock.Report(r.Server, now)
	report.Expires = r.expires
	return report
}

// hasExpiring looks for uploads, and for buckets in which something ends by time. The volume servers report files with a time to live.
func hasExpiring(ctx context.Context, s store.Store) (bool, error) {
	found, err := httpapi.HasUploads(ctx, s)
	rows, noBuckets := s.Buckets()
	if found || err != nil || noBuckets != nil {
		return found, err
	}
	all := objects.New(rows, nil, nil)
	for after := ""; ; {
		page, err := all.Buckets(ctx, "", after, 1000)
		if len(page) == 0 || err != nil {
			return false, err
		}
		for i := range page {
			in := &page[i]
			if after = in.Name; in.Lifecycle != "" || in.Locking.Enabled || in.Site.Role != "" {
				return true, nil
			}
			if open, err := all.Uploads(ctx, in.Name, objects.UploadOptions{Limit: 1}); len(open.Uploads) > 0 || err != nil {
				return err == nil, err
			}
		}
	}
}
