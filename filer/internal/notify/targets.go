// Package notify keeps the targets of S3 events, and delivers their queues to them as webhooks. Package objects fills the queues.
//
// Invariants (docs/design/events.md has the reasons):
//   - An event leaves its queue only after the target has accepted it, or is counted as dropped.
//   - An event is sent only after the previous event of its key has left the queue.
//   - A server sends to a target only while it holds the lease of that target's queue.
//   - No error, log line or response has the credentials of a target.
package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/events"
	"weed/internal/cluster/trace"
	"weed/internal/meta/paused"
	"weed/internal/security/secret"
	"weed/internal/wire"
)

const (
	defaultLimit = 100_000
	maxLimit     = 100_000_000
	// maxTargets bounds what every server reads several times a second.
	maxTargets    = 100
	bucketsAtOnce = 1000
)

// The kinds of failure that callers branch on.
var (
	ErrInvalid  = errors.New("invalid target")
	ErrNoTarget = objects.ErrNoTarget
	ErrRefused  = errors.New("refused")
	ErrTest     = errors.New("the test event was not accepted")
)

// Targets are the webhooks of a store. Set all fields.
type Targets struct {
	Store     store.Store
	Buckets   func() (*objects.Buckets, error)
	Secret    func() *secret.Secret // returns nil if the server has none
	Transport http.RoundTripper
	Now       func() time.Time
}

func (t *Targets) queues() (store.Queues, error) {
	all, err := t.Buckets()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	queues, ok := all.Events().Queues()
	if !ok {
		return nil, fmt.Errorf("%w: this metadata store keeps no events", ErrRefused)
	}
	return queues, nil
}

// users returns the buckets that refer to each target.
func (t *Targets) users(ctx context.Context) (map[string][]string, error) {
	all, err := t.Buckets()
	if err != nil {
		return nil, err
	}
	users := map[string][]string{}
	for after := ""; ; {
		page, err := all.Buckets(ctx, "", after, bucketsAtOnce)
		if len(page) == 0 { // otherwise the error is about a damaged bucket, which takes no writes
			return users, err
		}
		for i := range page {
			after = max(after, page[i].Name)
			rules, _ := page[i].EventRules() // the same holds for damaged rules
			for j := range rules {
				name := rules[j].Target()
				users[name] = slices.Compact(append(users[name], page[i].Name))
			}
		}
		if len(page) < bucketsAtOnce {
			return users, nil
		}
	}
}

// List returns all targets with the state of their queues.
func (t *Targets) List(ctx context.Context) (list wire.Targets, err error) {
	queues, err := t.queues()
	if err != nil {
		return list, err
	}
	all, err := queues.Queues(ctx)
	if err == nil {
		list.Missing, err = t.users(ctx)
	}
	if err == nil {
		list.Paused, err = paused.Reason(ctx, t.Store)
	}
	list.Targets = make([]wire.Target, len(all))
	for i := range all {
		q := &all[i]
		target, _, closed := openWebhook(t.Secret(), q.Name, q.Value)
		shown := wire.Target{Name: q.Name, ARN: events.ARN(q.Name), URL: target.Shown, Limit: q.Limit, WhenFull: wire.DropOldest, Buckets: target.Buckets,
			UsedBy: list.Missing[q.Name], Waiting: q.Waiting, OldestSeconds: int64(age(q, t.Now()).Seconds()), Delivered: q.Delivered, Dropped: q.Dropped, Problem: problem(q)}
		if q.Refuses {
			shown.WhenFull = wire.SlowDown
		}
		if closed != nil {
			shown.Problem = closed.Error()
		}
		list.Targets[i] = shown
		delete(list.Missing, q.Name)
	}
	return list, err
}

// age returns how long the first event of a queue has waited.
func age(q *store.Queue, now time.Time) time.Duration {
	if q.Oldest == nil {
		return 0
	}
	oldest, err := events.Decode(q.Oldest)
	if err != nil {
		return 0
	}
	return max(now.Sub(oldest.Time()), 0)
}

// problem returns why the waiting events of a queue have failed, or "".
func problem(q *store.Queue) string {
	if q.Waiting == 0 {
		return ""
	}
	return readLease(q).Problem
}

// Do carries out an order. Errors: ErrInvalid, ErrNoTarget, ErrRefused, ErrTest, store.ErrConflict.
func (t *Targets) Do(ctx context.Context, o *wire.TargetOrder) (result wire.TargetResult, err error) {
	if err := events.CheckName(o.Name); err != nil {
		return result, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	queues, err := t.queues()
	if err != nil {
		return result, err
	}
	all, err := queues.Queues(ctx)
	if err != nil {
		return result, err
	}
	q := store.Queue{Name: o.Name, QueueConfig: store.QueueConfig{Limit: defaultLimit}}
	if i := slices.IndexFunc(all, func(q store.Queue) bool { return q.Name == o.Name }); i >= 0 {
		q = all[i]
	} else if o.Do != wire.TargetSet {
		return result, fmt.Errorf("%w: %s. s3.target.list shows the targets", ErrNoTarget, o.Name)
	} else if len(all) >= maxTargets {
		return result, fmt.Errorf("%w: a store has at most %d targets", ErrRefused, maxTargets)
	}
	result = wire.TargetResult{Name: o.Name, ARN: events.ARN(o.Name)}
	switch o.Do {
	case wire.TargetSet:
		if result.SigningKey, err = t.configure(&q, o); err == nil {
			err = queues.PutQueue(ctx, q.Name, q.Version, q.QueueConfig)
		}
	case wire.TargetTest:
		err = t.test(ctx, &q)
	case wire.TargetClear:
		result.Dropped, err = dropAll(ctx, queues, &q)
	case wire.TargetDelete:
		result.Dropped, err = t.remove(ctx, queues, &q)
	default:
		err = fmt.Errorf("%w: %.40q is no action", ErrInvalid, o.Do)
	}
	return result, err
}

// configure applies an order to a queue's config. It returns the signing key if that is new.
func (t *Targets) configure(q *store.Queue, o *wire.TargetOrder) (newKey string, err error) {
	s := t.Secret()
	if s == nil {
		return "", fmt.Errorf("%w: %w", ErrRefused, errNoSecret)
	}
	var target events.Target
	var hook webhook
	if q.Version != 0 {
		if target, hook, err = openWebhook(s, q.Name, q.Value); err != nil && o.URL == "" {
			return "", fmt.Errorf("%w: %w", ErrRefused, err)
		}
	}
	newKey, err = hook.apply(o)
	switch {
	case err != nil:
		return "", fmt.Errorf("%w: %w", ErrInvalid, err)
	case o.Limit < 0 || o.Limit > maxLimit:
		return "", fmt.Errorf("%w: the limit is 1 to %d events", ErrInvalid, maxLimit)
	case o.WhenFull != "" && o.WhenFull != wire.DropOldest && o.WhenFull != wire.SlowDown:
		return "", fmt.Errorf("%w: -whenFull is %s or %s", ErrInvalid, wire.DropOldest, wire.SlowDown)
	case o.WhenFull != "":
		q.Refuses = o.WhenFull == wire.SlowDown
	}
	for _, pattern := range o.Buckets {
		if _, err := path.Match(pattern, ""); err != nil {
			return "", fmt.Errorf("%w: %.80q is not the name of a bucket, or a pattern like team-*", ErrInvalid, pattern)
		}
	}
	if o.Buckets != nil {
		target.Buckets = o.Buckets
	}
	target.Shown, target.Sealed = hook.shown(), hook.seal(s, q.Name)
	q.Limit, q.Value = cmp.Or(o.Limit, q.Limit), target.Encode()
	return newKey, nil
}

// test bypasses the queue and the pause, so that an administrator can try a target before it gets events.
func (t *Targets) test(ctx context.Context, q *store.Queue) error {
	_, hook, err := openWebhook(t.Secret(), q.Name, q.Value)
	if id := trace.New(); err == nil {
		err = hook.post(ctx, t.Transport, "test_"+id, t.Now(), events.TestMessage(t.Now(), id))
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrTest, err)
	}
	return nil
}

// dropAll ends even if clients keep writing.
func dropAll(ctx context.Context, queues store.Queues, q *store.Queue) (dropped int64, _ error) {
	for {
		n, err := queues.Trim(ctx, q.Name, 0)
		if dropped += n; err != nil || n < store.MaxTrimmed || dropped >= q.Waiting {
			return dropped, err
		}
	}
}

func (t *Targets) remove(ctx context.Context, queues store.Queues, q *store.Queue) (dropped int64, _ error) {
	users, err := t.users(ctx)
	if err != nil {
		return 0, err
	}
	if buckets := users[q.Name]; len(buckets) > 0 {
		return 0, fmt.Errorf("%w: the bucket %s still sends events to %s. Remove its rule with s3.bucket.events first", ErrRefused, buckets[0], q.Name)
	}
	if dropped, err = dropAll(ctx, queues, q); err != nil {
		return dropped, err
	}
	return dropped, queues.RemoveQueue(ctx, q.Name)
}
