// Package expiry runs the lifecycle rules of all buckets in the background. Package objects decides what is due, and removes it.
//
// Each bucket has a row in the store with a lease and the position of its pass. So one server works on a bucket at a time, and another one
// goes on where it has stopped. The lease only saves work: every removal is conditional, so two servers at once do no harm.
package expiry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/lifecycle"
	"weed/internal/meta/lease"
	"weed/internal/meta/paused"
	"weed/internal/security/audit"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

const (
	removedAtOnce = 200
	bucketsAtOnce = 1000
	settingPrefix = "lifecycle/"
	// restFactor keeps passes between midnights to a small share of the time.
	restFactor = 20
)

// Worker applies lifecycle rules. Set all exported fields before Run.
type Worker struct {
	Store   store.Store
	Buckets *objects.Buckets
	Name    string        // of this process, in leases
	Day     time.Duration // the length of a day in rules
	Audit   *audit.Log    // may be nil
	Log     *slog.Logger
	Now     func() time.Time
	Metrics *Metrics

	pauses paused.Journal
}

// progress is the row of a bucket.
type progress struct {
	Rules    uint64        `json:"rules"` // a hash of the bucket and its rules
	Began    time.Time     `json:"began"` // of the latest pass
	AsOf     time.Time     `json:"asOf"`  // the beginning of the last complete pass, or of the first pass
	Running  bool          `json:"running,omitempty"`
	Position []byte        `json:"position,omitempty"`
	Took     time.Duration `json:"took,omitempty"` // if it has ended
	Owner    string        `json:"owner,omitempty"`
	Until    time.Time     `json:"until,omitzero"` // the end of the lease
}

// next returns when the next pass is due. Objects expire at midnight, but changed tags and new versions can make something due at any time.
func (p *progress) next(day time.Duration) time.Time {
	midnight, rested := p.Began.Truncate(day).Add(day), p.Began.Add(max(day/24, restFactor*p.Took))
	if midnight.Before(rested) {
		return midnight
	}
	return rested
}

func (w *Worker) interval() time.Duration { return min(w.Day/4, time.Minute) }
func (w *Worker) lease() time.Duration    { return min(max(w.Day, 5*time.Second), 2*time.Minute) }

// Run works until ctx ends.
func (w *Worker) Run(ctx context.Context) {
	failing := outage.New(w.Log, 0, "lifecycle rules were not applied: trying again", "lifecycle rules are applied again")
	for wait := w.interval(); pause.For(ctx, wait); {
		more, err := w.Round(ctx)
		if ctx.Err() != nil {
			return
		}
		failing.Note(err)
		if wait = w.interval(); more {
			wait = 0
		}
	}
}

// Round works on the buckets that are due, in turns, so that a large bucket does not delay the others. It returns when they are done, or when it
// is time to look for other buckets. more reports the second case.
func (w *Worker) Round(ctx context.Context) (more bool, err error) {
	if stop, err := w.isPaused(ctx); stop {
		return false, err
	}
	active, err := w.withRules(ctx)
	if err != nil {
		return false, err
	}
	applied := map[string]time.Time{}
	for end := w.Now().Add(w.interval()); len(active) > 0 && !more; more = len(active) > 0 && !w.Now().Before(end) {
		active = slices.DeleteFunc(active, func(in *objects.Bucket) bool {
			asOf, again, failure := w.step(ctx, in)
			if applied[in.Name] = asOf; failure != nil && !errors.Is(failure, objects.ErrNoBucket) && !errors.Is(failure, objects.ErrRulesChanged) {
				err = fmt.Errorf("bucket %s: %w", in.Name, failure)
			}
			return !again
		})
	}
	w.Metrics.setApplied(applied)
	return more, err
}

// isPaused also reports true if the switch can't be read.
func (w *Worker) isPaused(ctx context.Context) (bool, error) {
	reason, err := paused.Reason(ctx, w.Store)
	return err != nil || w.pauses.Note(w.Log, "lifecycle rules", reason), err
}

func (w *Worker) withRules(ctx context.Context) (list []*objects.Bucket, _ error) {
	for after := ""; ; {
		page, err := w.Buckets.Buckets(ctx, "", after, bucketsAtOnce)
		if len(page) == 0 { // otherwise the error is about a damaged bucket, which must not stop the others
			return list, err
		}
		for _, in := range page {
			if after = max(after, in.Name); in.Lifecycle != "" && !in.Site.IsReadOnly() {
				list = append(list, &in)
			}
		}
		if len(page) < bucketsAtOnce {
			return list, nil
		}
	}
}

// step does one step of a bucket's pass, if a pass is due and no other server has it. It returns progress.AsOf.
func (w *Worker) step(ctx context.Context, in *objects.Bucket) (asOf time.Time, again bool, err error) {
	kept, err := w.rowOf(ctx, in.Name)
	if err != nil {
		return asOf, false, err
	}
	text, version, err := kept.Read(ctx)
	if err != nil {
		return asOf, false, err
	}
	var p progress
	_ = json.Unmarshal(text, &p) // without a readable row a pass begins

	if stop, err := w.isPaused(ctx); stop { // a round can take a minute
		return p.AsOf, false, err
	}
	now, rules := w.Now(), xxhash.Sum64String(fmt.Sprint(in.Created.UnixNano(), in.Lifecycle))
	save := func(ctx context.Context, was store.Version, holder string, until time.Time) (store.Version, error) {
		p.Running, p.Owner, p.Until = p.Took == 0, holder, until
		text, err := json.Marshal(&p)
		if err != nil {
			return 0, err
		}
		return kept.Write(ctx, was, text)
	}
	row := lease.Row{Version: version}
	if p.Running {
		row.Holder, row.Until = p.Owner, p.Until
	}
	held := lease.Claim(lease.Config{Owner: w.Name, Term: w.lease(), Now: w.Now, Write: save}, row)
	switch {
	case held == nil:
		return p.AsOf, false, nil
	case p.Rules != rules, p.Began.After(now.Add(w.Day)): // a clock that was far ahead must not stop the passes
		p = progress{Rules: rules, Began: now, AsOf: now}
	case !p.Running && now.Before(p.next(w.Day)):
		return p.AsOf, false, nil
	case !p.Running:
		p = progress{Rules: rules, Began: now, AsOf: p.AsOf}
	}
	if p.Owner != w.Name || held.Remaining() < w.lease()/2 { // a new pass has no owner yet
		err = held.Renew(ctx)
	}
	if err == nil {
		err = w.advance(ctx, in, &p)
	}
	if err == nil {
		err = held.Renew(ctx) // saves the position, too
	}
	if errors.Is(err, store.ErrConflict) { // another server has taken the lease
		return p.AsOf, false, nil
	}
	return p.AsOf, err == nil && p.Running, err
}

// advance removes what is due in the next part of the bucket.
func (w *Worker) advance(ctx context.Context, in *objects.Bucket, p *progress) error {
	rules, err := lifecycle.Decode(in.Lifecycle)
	if err != nil {
		return err
	}
	expiry := w.Buckets.Expiry(in, rules.Schedule(w.Day))
	var batch []objects.Removal
	flush := func() error {
		done, err := expiry.Remove(ctx, batch)
		w.report(in.Name, done)
		batch = batch[:0]
		return err
	}
	next, err := expiry.Scan(ctx, string(p.Position), w.Now(), func(r objects.Removal) error {
		if batch = append(batch, r); len(batch) < removedAtOnce {
			return nil
		}
		return flush()
	})
	if err == nil && len(batch) > 0 {
		err = flush()
	}
	if p.Position = []byte(next); next == "" && err == nil {
		p.AsOf, p.Took = p.Began, max(w.Now().Sub(p.Began), 1)
	}
	return err
}

// report counts removals, and writes them to the audit log.
func (w *Worker) report(bucket string, done []objects.Removal) {
	for i := range done {
		w.Metrics.removed.WithLabelValues(string(done[i].Kind)).Inc()
	}
	if w.Audit == nil || len(done) == 0 {
		return
	}
	event := audit.Event{Time: w.Now().UTC(), Server: "s3", Who: "lifecycle", Method: "DELETE", Path: "/" + bucket, Status: 204}
	for i := range done {
		r := &done[i]
		event.Names = append(event.Names, fmt.Sprintf("rule %q removed %s %s of %s", r.Rule, r.Kind, r.ID, r.Key))
	}
	w.Audit.Write(&event)
}
