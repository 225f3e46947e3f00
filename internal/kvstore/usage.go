package kvstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"weed/filer/store"
	"weed/internal/kv"
)

// usagePrefix begins the settings that hold the objects and bytes of each bucket. A bucket without such a row is not counted.
const usagePrefix = "\x00usage"

var _ store.Counter = buckets{}

func (b bucket) usageKey() string { return usagePrefix + idKey(b.id) }

// count updates the usage of a bucket after an edit of a row.
func (s buckets) count(t txn, b bucket, old row, e *store.Edit) {
	if e.Set != store.Objects || e.Do == store.Touch {
		return
	}
	key := b.usageKey()
	if t.Get(kv.Settings, key) == nil {
		return
	}
	if s.opts.Size == nil { // the count would be wrong from now on
		t.Delete(kv.Settings, key)
		return
	}
	var change store.Usage
	if old.version != 0 {
		change = store.Usage{Objects: -1, Bytes: -s.opts.Size(old.head)}
	}
	if e.Do == store.Write {
		change.Objects++
		change.Bytes += s.opts.Size(e.Head)
	}
	t.Add(kv.Settings, key, change.Objects, change.Bytes)
}

func (s buckets) Usage(ctx context.Context, name string) (store.Usage, error) {
	return view(ctx, s.engine, func(r reader) (store.Usage, error) {
		b, err := r.bucket(name)
		if err != nil {
			return store.Usage{}, err
		}
		counters := r.Get(kv.Settings, b.usageKey())
		if counters == nil {
			return store.Usage{}, fmt.Errorf("%s: %w", name, store.ErrNotCounted)
		}
		return store.Usage{Objects: kv.Counter(counters, 0), Bytes: kv.Counter(counters, 1)}, nil
	})
}

// CountBuckets counts the buckets that have no count: those of older releases, and of a salvaged store. It reads all their objects
// in one transaction for each bucket, so call it before the store is in use. It needs Options.Size.
func (s *Store) CountBuckets(ctx context.Context) error {
	names, err := view(ctx, s.engine, func(r reader) (names []string, _ error) {
		for name, value := range r.Scan(kv.Buckets, "", "") {
			if r.Get(kv.Settings, parseBucket(value).usageKey()) == nil {
				names = append(names, name)
			}
		}
		return names, nil
	})
	for _, name := range names {
		err = errors.Join(err, change(ctx, s.engine, kv.Cost{Bytes: rowBytes}, func(t txn) error {
			b, err := t.bucket(name)
			if err != nil {
				return err
			}
			var sum store.Usage
			for key, value := range t.within(kv.Rows, b.key(store.Objects, ""), "") {
				sum.Objects++
				sum.Bytes += s.opts.Size(parseRow(key, value).head)
			}
			t.Put(kv.Settings, b.usageKey(), kv.Sum(nil, []int64{sum.Objects, sum.Bytes}))
			return nil
		}))
	}
	return err
}

// IsCount reports whether a row holds the usage of a bucket. Releases that do not keep such rows up to date must not get them.
func IsCount(w kv.Write) bool { return w.Table == kv.Settings && strings.HasPrefix(w.Key, usagePrefix) }
