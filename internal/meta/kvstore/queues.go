package kvstore

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// The rows of event queues are in kv.Settings, because a new table would change the format of every engine's files.
const (
	queuesPrefix = "\x00q"
	configPrefix = queuesPrefix + "q"
	leasePrefix  = queuesPrefix + "l"
	countsPrefix = queuesPrefix + "c"
	eventPrefix  = queuesPrefix + "e"
)

// stripes is the number of rows over which writers spread the count of a queue. So no row is updated by all writers, which would serialize
// them in a database with row locks. It is a prime, because the ids of events may have a regular step.
const stripes = 13

var _ store.Queues = buckets{}

func eventsOf(queue string) string { return eventPrefix + queue + "\x00" }
func countsOf(queue string) string { return countsPrefix + queue + "\x00" }

// count changes the counters of a queue. Only their sums over all stripes have a meaning.
func (t txn) count(queue string, stripe byte, waiting, delivered, dropped int64) {
	t.Add(kv.Settings, countsOf(queue)+string([]byte{stripe}), waiting, delivered, dropped)
}

func (r reader) addCounts(q *store.Queue) {
	for _, row := range r.within(kv.Settings, countsOf(q.Name), "") {
		q.Waiting, q.Delivered, q.Dropped = q.Waiting+kv.Counter(row, 0), q.Delivered+kv.Counter(row, 1), q.Dropped+kv.Counter(row, 2)
	}
}

func parseQueue(name string, row []byte) store.Queue {
	return store.Queue{Name: name, Version: store.Version(kv.Counter(row, 0)),
		QueueConfig: store.QueueConfig{Limit: kv.Counter(row, 1), Refuses: row[16] == 1, Value: row[17:]}}
}

// enqueue appends the events of a change. Unless a queue refuses, it reads no row that other writers change.
func (t txn) enqueue(events []store.Event) error {
	for _, e := range events {
		if row := t.Get(kv.Settings, configPrefix+e.Queue); row != nil {
			if q := parseQueue(e.Queue, row); q.Refuses {
				if t.addCounts(&q); q.Waiting >= q.Limit {
					return fmt.Errorf("%s: %w", e.Queue, store.ErrQueueFull)
				}
			}
		}
	}
	for _, e := range events { // all of them, or a change with more events than the limit could never succeed
		if t.Get(kv.Settings, configPrefix+e.Queue) != nil {
			id := t.NextID()
			t.Put(kv.Settings, eventsOf(e.Queue)+idKey(id), e.Value)
			t.count(e.Queue, byte(id%stripes), 1, 0, 0)
		}
	}
	return nil
}

func (s buckets) Queues(ctx context.Context) ([]store.Queue, error) {
	return view(ctx, s.engine, func(r reader) (all []store.Queue, _ error) {
		for key, row := range r.within(kv.Settings, configPrefix, "") {
			all = append(all, parseQueue(key[len(configPrefix):], bytes.Clone(row)))
		}
		for i := range all {
			q := &all[i]
			if r.addCounts(q); q.Waiting > 0 {
				_, oldest := r.first(kv.Settings, eventsOf(q.Name), "")
				q.Oldest = bytes.Clone(oldest)
			}
			if row := r.Get(kv.Settings, leasePrefix+q.Name); row != nil {
				q.LeaseVersion, q.Lease = store.Version(kv.Counter(row, 0)), bytes.Clone(row[8:])
			}
		}
		return all, nil
	})
}

func (s buckets) PutQueue(ctx context.Context, name string, was store.Version, config store.QueueConfig) error {
	if name == "" || len(name) > store.MaxIDBytes || strings.Contains(name, "\x00") {
		return fmt.Errorf("%.80q can't be the name of a queue", name)
	}
	rest := append(binary.BigEndian.AppendUint64(nil, uint64(config.Limit)), 0)
	if config.Refuses {
		rest[8] = 1
	}
	rest = append(rest, config.Value...)
	return change(ctx, s.engine, kv.Cost{Bytes: len(rest) + rowBytes, Grows: true}, func(t txn) error {
		if store.Version(kv.Counter(t.Get(kv.Settings, configPrefix+name), 0)) != was {
			return fmt.Errorf("queue %s: %w", name, store.ErrConflict)
		}
		t.Put(kv.Settings, configPrefix+name, append([]byte(idKey(t.NextID())), rest...))
		return nil
	})
}

func (s buckets) RemoveQueue(ctx context.Context, name string) error {
	return change(ctx, s.engine, kv.Cost{Bytes: rowBytes * stripes}, func(t txn) error {
		t.Delete(kv.Settings, configPrefix+name)
		t.Delete(kv.Settings, leasePrefix+name)
		t.deleteSettings(countsOf(name))
		t.deleteSettings(eventsOf(name))
		return nil
	})
}

func (t txn) deleteSettings(prefix string) {
	for key := range maps.Collect(t.within(kv.Settings, prefix, "")) {
		t.Delete(kv.Settings, key)
	}
}

func (s buckets) SetLease(ctx context.Context, name string, was store.Version, lease []byte) (store.Version, error) {
	lease = bytes.Clone(lease)
	// It does not count as growth, because delivery frees space.
	return update(ctx, s.engine, kv.Cost{Bytes: len(lease) + rowBytes}, func(t txn) (store.Version, error) {
		if t.Get(kv.Settings, configPrefix+name) == nil || store.Version(kv.Counter(t.Get(kv.Settings, leasePrefix+name), 0)) != was {
			return 0, fmt.Errorf("the lease of queue %s: %w", name, store.ErrConflict)
		}
		version := t.NextID()
		t.Put(kv.Settings, leasePrefix+name, append([]byte(idKey(version)), lease...))
		return store.Version(version), nil
	})
}

func (s buckets) Events(ctx context.Context, name string, limit int) ([]store.Queued, error) {
	return (&Store{engine: s.engine}).EventsFrom(ctx, name, 0, limit)
}

func (s buckets) Delivered(ctx context.Context, name string, ids []uint64) error {
	ids = slices.Clone(ids)
	return change(ctx, s.engine, kv.Cost{Bytes: rowBytes * len(ids)}, func(t txn) error {
		t.prefetch(func(guess reader) {
			for _, id := range ids {
				guess.Get(kv.Settings, eventsOf(name)+idKey(id))
			}
		})
		var n int64
		for _, id := range ids {
			if key := eventsOf(name) + idKey(id); t.Get(kv.Settings, key) != nil {
				t.Delete(kv.Settings, key)
				n++
			}
		}
		if n > 0 {
			t.count(name, stripes, -n, n, 0)
		}
		return nil
	})
}

func (s buckets) Trim(ctx context.Context, name string, keep int64) (int64, error) {
	return update(ctx, s.engine, kv.Cost{Bytes: rowBytes}, func(t txn) (int64, error) {
		q := store.Queue{Name: name}
		t.addCounts(&q)
		var keys []string
		for key := range t.within(kv.Settings, eventsOf(name), "") {
			if int64(len(keys)) >= min(q.Waiting-keep, store.MaxTrimmed) {
				break
			}
			keys = append(keys, key)
		}
		for _, key := range keys {
			t.Delete(kv.Settings, key)
		}
		n := int64(len(keys))
		if n > 0 {
			t.count(name, stripes, -n, 0, n)
		}
		return n, nil
	})
}

// recountQueues corrects the counts after rows were lost, and removes the rows of lost queues.
func (r *repair) recountQueues() {
	waiting, orphans := map[string]int64{}, []string{}
	for key := range r.within(kv.Settings, configPrefix, "") {
		waiting[key[len(configPrefix):]] = 0
	}
	for key := range r.within(kv.Settings, queuesPrefix, "") {
		name, _, _ := strings.Cut(key[len(configPrefix):], "\x00")
		if _, exists := waiting[name]; !exists {
			orphans = append(orphans, key)
		} else if strings.HasPrefix(key, eventPrefix) {
			waiting[name]++
		}
	}
	for _, key := range orphans {
		r.Delete(kv.Settings, key)
	}
	if len(orphans) > 0 {
		r.note("An event target is lost, and its waiting events were removed. s3.target.list shows the buckets that need it.")
	}
	for name, n := range waiting {
		q := store.Queue{Name: name}
		if r.addCounts(&q); q.Waiting != n {
			r.count(name, stripes, n-q.Waiting, 0, max(q.Waiting-n, 0))
		}
	}
}
