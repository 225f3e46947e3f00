package kvstore

import (
	"weed/filer/store"
	"weed/internal/meta/kv"
)

// The plans of the frequent operations. They save round trips to a database server, and no result depends on them.

// prefetch fetches the rows of a plan, if the engine gains by that.
func (r reader) prefetch(plan func(reader)) {
	if p, ok := r.Reader.(kv.Prefetcher); ok {
		p.Prefetch(func(guess kv.Reader) { plan(reader{guess}) })
	}
}

// prefetchBodies fetches the bodies of the first rows of a range. It costs a second scan, and saves a round trip for each row.
func (r reader) prefetchBodies(from, to string, rows int) {
	const most = 1000
	r.prefetch(func(guess reader) {
		left := min(rows, most)
		for key, value := range r.Scan(kv.Rows, from, to) {
			if body := parseRow(key, value).body; body != "" {
				guess.Get(kv.Bodies, body)
			}
			if left--; left <= 0 {
				break
			}
		}
	})
}

// planWrite plans what every write with effects reads.
func (r reader) planWrite(e store.Effects) {
	for _, u := range e.Uses {
		r.Get(kv.Used, u.Claim)
	}
}

// planPaths plans a change of the tree.
func planPaths(e store.Effects, paths ...store.Path) kv.Plan {
	return func(guess kv.Reader) {
		r := reader{guess}
		r.planWrite(e)
		for _, path := range paths {
			_, _, _ = r.target(path, 0)
		}
	}
}

// planChange plans a change of a bucket's rows.
func planChange(bucket string, c *store.Change) kv.Plan {
	return func(guess kv.Reader) {
		r := reader{guess}
		r.planWrite(c.Effects)
		for _, e := range c.Events {
			r.Get(kv.Settings, configPrefix+e.Queue)
		}
		b, err := r.bucket(bucket)
		if err != nil {
			return
		}
		r.Get(kv.Settings, b.usageKey())
		for i := range c.Edits {
			r.Get(kv.Rows, b.key(c.Edits[i].Set, c.Edits[i].Name.Text()))
		}
		for _, key := range c.Absent {
			r.Get(kv.Rows, b.key(store.Objects, store.Name{Key: key}.Text()))
		}
	}
}
