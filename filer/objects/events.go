package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/filer/store"
	"weed/internal/bucket/events"
	"weed/internal/cluster/trace"
)

// Settings of a bucket that this package reads.
const (
	settingEvents = "events" // see events.Rules.Encode
	settingRegion = "region"
)

var (
	// ErrNoTarget says that an event rule names a target that does not exist, or that is not for this bucket.
	ErrNoTarget = errors.New("no such event target")
	// ErrQueueFull says that a target has asked for no more events while its queue is full. Nothing has changed.
	ErrQueueFull = store.ErrQueueFull
)

// EventRules returns the notification configuration of a bucket.
func (b *Bucket) EventRules() (events.Rules, error) {
	return events.DecodeRules(b.Settings[settingEvents])
}

// Events are the event notifications of the buckets.
type Events struct {
	queues  store.Queues // nil for a store without queues
	written chan struct{}
	b       *Buckets // has the rules
}

// Events returns the event notifications.
func (b *Buckets) Events() Events { return b.events }

// Queues returns the queues of the targets. ok is false if the store has none.
func (e Events) Queues() (_ store.Queues, ok bool) { return e.queues, e.queues != nil }

// Written gets a value after this process has written events. It is for one receiver.
func (e Events) Written() <-chan struct{} { return e.written }

// SetRules replaces the rules of a bucket. Errors: ErrNoBucket, ErrNoTarget, ErrNotExtended.
func (e Events) SetRules(ctx context.Context, bucket string, rules events.Rules) (err error) {
	var all []store.Queue
	if queues, ok := e.Queues(); ok {
		if all, err = queues.Queues(ctx); err != nil {
			return err
		}
	}
	_, err = e.b.ChangeBucket(ctx, bucket, func(b *Bucket) error {
		old, _ := b.EventRules() // damaged rules may be replaced
		for i := range rules {
			// A target that the bucket has already is not checked again, or one lost target would block every edit of the other rules.
			name := rules[i].Target()
			if !slices.ContainsFunc(old, func(r events.Rule) bool { return r.Target() == name }) && !admits(all, name, bucket) {
				// One error stands for both cases, so a tenant does not learn the targets of others.
				return fmt.Errorf("%w for this bucket: %s. An administrator creates targets with s3.target.set in weed shell", ErrNoTarget, rules[i].ARN)
			}
		}
		if b.Settings == nil {
			b.Settings = map[string]string{}
		}
		if b.Settings[settingEvents] = rules.Encode(); len(rules) == 0 {
			delete(b.Settings, settingEvents)
		}
		return nil
	})
	return err
}

// dropRefused removes the rules of a bucket whose targets exist, and are for other buckets.
func (e Events) dropRefused(ctx context.Context, b *Bucket) error {
	rules, err := b.EventRules()
	if err != nil || len(rules) == 0 || e.queues == nil {
		return err
	}
	all, err := e.queues.Queues(ctx)
	rules = slices.DeleteFunc(rules, func(r events.Rule) bool {
		return slices.ContainsFunc(all, func(q store.Queue) bool { return q.Name == r.Target() }) && !admits(all, r.Target(), b.Name)
	})
	if b.Settings[settingEvents] = rules.Encode(); len(rules) == 0 {
		delete(b.Settings, settingEvents)
	}
	return err
}

// UnservedTargets returns the targets of a bucket's rules that this site lacks, and those that are for other buckets here.
func (e Events) UnservedTargets(ctx context.Context, b *Bucket) (missing, refused []string, _ error) {
	rules, err := b.EventRules()
	if err != nil || len(rules) == 0 || e.queues == nil {
		return nil, nil, err
	}
	all, err := e.queues.Queues(ctx)
	for i := 0; i < len(rules) && err == nil; i++ {
		switch name := rules[i].Target(); {
		case admits(all, name, b.Name), slices.Contains(missing, name), slices.Contains(refused, name):
		case slices.ContainsFunc(all, func(q store.Queue) bool { return q.Name == name }):
			refused = append(refused, name)
		default:
			missing = append(missing, name)
		}
	}
	return missing, refused, err
}

// admits reports whether a target exists, and is for a bucket.
func admits(all []store.Queue, name, bucket string) bool {
	i := slices.IndexFunc(all, func(q store.Queue) bool { return q.Name == name })
	if i < 0 {
		return false
	}
	target, err := events.DecodeTarget(all[i].Value)
	return err == nil && target.Admits(bucket)
}

// notify adds an event about a version to the change, once for each target whose rules ask for it.
func (m *mutation) notify(name events.Name, o *Object) {
	first := len(m.change.Events)
	for i := range m.in.eventRules {
		rule := &m.in.eventRules[i]
		if !rule.Matches(name, o.Key) {
			continue
		}
		if target := rule.Target(); !slices.ContainsFunc(m.change.Events[first:], func(e store.Event) bool { return e.Queue == target }) {
			m.change.Events = append(m.change.Events, store.Event{Queue: target, Value: m.event(name, rule.ID, o).Encode()})
		}
	}
}

func (m *mutation) event(name events.Name, rule string, o *Object) *events.Event {
	origin := events.OriginOf(m.ctx)
	e := &events.Event{Name: name, UnixMilli: m.now.UnixMilli(), Rule: rule, Bucket: m.in.Name, Owner: m.in.Owner, Region: m.in.Settings[settingRegion],
		Key: events.EncodeKey(o.Key), Who: origin.Who, Request: trace.Of(m.ctx)}
	if origin.Addr.IsValid() {
		e.Address = origin.Addr.String()
	}
	if m.expires {
		e.Who, e.Address, e.Request = events.Lifecycle, events.Lifecycle, trace.New()
	}
	if name != events.Delete && name != events.Expired {
		if e.Size, e.ETag = o.Size, o.ETag; o.veil != nil && m.b.crypter.ring != nil {
			e.SealETag(m.b.crypter.ring.Secret())
		}
	}
	if m.in.Versioning != Unversioned {
		e.VersionID = o.Version()
	}
	return e
}

// notifyAdded is notify for a new object, version or delete marker.
func (m *mutation) notifyAdded(o *Object) {
	if len(m.in.eventRules) == 0 {
		return
	}
	switch intent := events.OriginOf(m.ctx).Intent; {
	case o.DeleteMarker && m.expires:
		m.notify(events.ExpiryMarker, o)
	case o.DeleteMarker:
		m.notify(events.Marker, o)
	case intent.Creates():
		m.notify(intent, o)
	case o.content.upload != "":
		m.notify(events.Complete, o)
	default:
		m.notify(events.Put, o)
	}
}

// notifyRemoved is notify for a deletion. A version that a write replaces has no event of its own.
func (m *mutation) notifyRemoved(o *Object) {
	if m.expires {
		m.notify(events.Expired, o)
	} else {
		m.notify(events.Delete, o)
	}
}

// notifyChanged is notify for a change of metadata. Some changes, such as a legal hold, have no event in AWS and so no intent.
func (m *mutation) notifyChanged(old, next *Object) {
	if len(m.in.eventRules) == 0 {
		return
	}
	if intent := events.OriginOf(m.ctx).Intent; intent != "" && (intent != events.ACLPut || old.ACL != next.ACL) {
		m.notify(intent, next)
	}
}
