package kvstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// usagePrefix begins the settings that hold the objects and bytes of each bucket. A bucket without such a row is not counted.
const usagePrefix = "\x00usage"

// countBytes is the length of such a row: objects and bytes of the current objects, and then of all that the bucket holds.
const countBytes = 4 * 8

var (
	_ store.Counter  = buckets{}
	_ store.Extended = buckets{}
)

func (b bucket) usageKey() string { return usagePrefix + idKey(b.id) }

// counts is the usage of a bucket, or a change of it.
type counts struct{ current, held store.Usage }

func (c counts) list() []int64 {
	return []int64{c.current.Objects, c.current.Bytes, c.held.Objects, c.held.Bytes}
}

// counts returns the usage of a bucket. ok is false if the bucket is not counted.
func (r reader) counts(b bucket) (_ counts, ok bool) {
	return parseCounts(r.Get(kv.Settings, b.usageKey()))
}

func parseCounts(row []byte) (_ counts, ok bool) {
	at := func(i int) store.Usage { return store.Usage{Objects: kv.Counter(row, i), Bytes: kv.Counter(row, i+1)} }
	return counts{at(0), at(2)}, len(row) == countBytes
}

// tally sums up rows that are added and removed.
type tally struct {
	counts
	opts *store.Options
}

// add adds a row with sign 1, and takes it off with sign -1.
func (c *tally) add(set store.Set, head []byte, sign int64) {
	if c.opts.Size == nil || set >= store.Parts || c.opts.IsMarker != nil && c.opts.IsMarker(head) {
		return
	}
	bytes := sign * c.opts.Size(head)
	c.held.Objects, c.held.Bytes = c.held.Objects+sign, c.held.Bytes+bytes
	if set == store.Objects {
		c.current.Objects, c.current.Bytes = c.current.Objects+sign, c.current.Bytes+bytes
	}
}

func (c *tally) edit(old row, e *store.Edit) {
	if old.version != 0 && (e.Do == store.Write || e.Do == store.Remove) {
		c.add(e.Set, old.head, -1)
	}
	if e.Do == store.Write {
		c.add(e.Set, e.Head, 1)
	}
}

// apply adds the tally to the usage of a bucket, and checks the quota.
func (c *tally) apply(t txn, b bucket, quota store.Usage) error {
	var row []byte
	if p, ok := t.Txn.(kv.Peeker); ok && quota == (store.Usage{}) {
		row = p.Peek(kv.Settings, b.usageKey()) // without a quota, the writers of a bucket need not conflict
	} else {
		row = t.Get(kv.Settings, b.usageKey())
	}
	before, counted := parseCounts(row)
	switch {
	case !counted:
		return nil
	case c.opts.Size == nil: // the count would be wrong from now on
		t.Delete(kv.Settings, b.usageKey())
	case store.Usage{Objects: before.held.Objects + c.held.Objects, Bytes: before.held.Bytes + c.held.Bytes}.Exceeds(quota, c.held):
		return store.ErrQuota
	case c.counts != counts{}:
		t.Add(kv.Settings, b.usageKey(), c.list()...)
	}
	return nil
}

func (s buckets) counts(ctx context.Context, name string) (counts, error) {
	return view(ctx, s.engine, func(r reader) (counts, error) {
		b, err := r.bucket(name)
		c, counted := r.counts(b)
		if err == nil && !counted {
			err = fmt.Errorf("%s: %w", name, store.ErrNotCounted)
		}
		return c, err
	})
}

func (s buckets) Usage(ctx context.Context, name string) (store.Usage, error) {
	c, err := s.counts(ctx, name)
	return c.current, err
}

func (s buckets) Held(ctx context.Context, name string) (store.Usage, error) {
	c, err := s.counts(ctx, name)
	if errors.Is(err, store.ErrNotCounted) && s.opts.Size != nil {
		c, err = s.recount(ctx, name)
	}
	return c.held, err
}

// recount reads all rows of a bucket in one transaction.
func (s buckets) recount(ctx context.Context, name string) (counts, error) {
	return update(ctx, s.engine, kv.Cost{Bytes: rowBytes}, func(t txn) (counts, error) {
		b, err := t.bucket(name)
		if err != nil {
			return counts{}, err
		}
		sum := tally{opts: s.opts}
		for key, value := range t.Scan(kv.Rows, b.key(store.Objects, ""), b.key(store.Parts, "")) {
			sum.add(store.Set(key[8]), parseRow(key, value).head, 1)
		}
		t.Put(kv.Settings, b.usageKey(), kv.Sum(nil, sum.list()))
		return sum.counts, nil
	})
}

// CountBuckets counts the buckets that have no count: those of older releases, and of a salvaged store. It reads all their objects
// in one transaction for each bucket, so call it before the store is in use. It needs Options.Size.
func (s *Store) CountBuckets(ctx context.Context) error {
	names, err := view(ctx, s.unfenced(), func(r reader) (names []string, _ error) {
		for name, value := range r.Scan(kv.Buckets, "", "") {
			if _, counted := r.counts(parseBucket(value)); !counted {
				names = append(names, name)
			}
		}
		return names, nil
	})
	for _, name := range names {
		_, failure := buckets{s.unfenced(), &s.opts}.recount(ctx, name)
		err = errors.Join(err, failure)
	}
	return err
}

// ForOlderReleases returns the filter of a downgrade. It omits the counts and the event queues, which older releases do not keep, and refuses a bucket
// that they can't open.
func ForOlderReleases(opts store.Options) func(kv.Write) (omit bool, err error) {
	return func(w kv.Write) (bool, error) {
		if w.Table == kv.Settings && w.Key == fenceKey { // older releases would ignore it
			return false, admit(w.Value, "", true)
		}
		if w.Table == kv.Buckets && opts.IsExtended != nil && opts.IsExtended(parseBucket(w.Value).value) {
			return false, fmt.Errorf("older releases can't open the bucket %s, which has had versioning, object lock, lifecycle rules, events, a quota or ACLs: "+
				"copy its objects into a new bucket, and delete it", w.Key)
		}
		return w.Table == kv.Settings && (strings.HasPrefix(w.Key, usagePrefix) || strings.HasPrefix(w.Key, queuesPrefix)) || isTransient(w.Table, w.Key), nil
	}
}
