package tree

import (
	"context"
	"errors"
	"fmt"
	pathpkg "path"
	"strings"

	"weed/filer/store"
)

// The number of records that a walk holds in memory: few at first, then as many as fit into batchBytes.
const (
	FirstBatch, MaxBatch = 32, 1000
	batchBytes           = 8 << 20
)

// PageQuery selects a page of a directory.
type PageQuery struct {
	Dir     store.Path
	Limit   int
	After   string
	Pattern string // as path.Match takes it; "" for all names
	Exclude string // names that match this pattern are left out; "" for none
}

// Shows reports whether the patterns select a name. The caller has validated them.
func (l *PageQuery) Shows(name string) bool {
	matches := func(pattern string) bool {
		ok, _ := pathpkg.Match(pattern, name)
		return ok
	}
	return (l.Pattern == "" || matches(l.Pattern)) && (l.Exclude == "" || !matches(l.Exclude))
}

// nextBatch returns how many records to request after this batch.
func nextBatch(list []store.Record) int {
	size := 1
	for i := range list {
		size += len(list[i].Value)
	}
	return max(1, min(MaxBatch, batchBytes*len(list)/size))
}

// List calls visit for the entries of a page that have not expired. last is the name that the next page comes after.
func (t *Tree) List(ctx context.Context, l PageQuery, visit func(name string, e *Entry) error) (last string, more bool, err error) {
	opts := store.ListOptions{Prefix: LiteralPrefix(l.Pattern), After: l.After}
	batch := FirstBatch
	for left := l.Limit; ; {
		opts.Limit = batch
		if l.Pattern == "" && l.Exclude == "" {
			opts.Limit = min(batch, left+1)
		}
		list, err := t.store.List(ctx, l.Dir, opts)
		if err != nil {
			return last, false, err
		}
		now := t.cutoff()
		for _, rec := range list {
			opts.After = rec.Name
			if l.Dir == "/" && IsReserved(Join(l.Dir, rec.Name)) {
				continue
			}
			if !l.Shows(rec.Name) {
				continue
			}
			e, err := Decode(rec.Value)
			if err != nil {
				return last, false, fmt.Errorf("%s: %w", Join(l.Dir, rec.Name), err)
			}
			if e.Expired(now) {
				t.PurgeLater(Join(l.Dir, rec.Name), rec.Version, e)
				continue
			}
			if left == 0 {
				return last, true, nil
			}
			left--
			last = rec.Name
			if err := visit(rec.Name, e); err != nil {
				return last, false, err
			}
		}
		if len(list) < opts.Limit {
			return last, false, nil
		}
		batch = nextBatch(list)
	}
}

// LiteralPrefix returns the prefix that all matches of a pattern share.
func LiteralPrefix(pattern string) string {
	if i := strings.IndexAny(pattern, `*?[\`); i >= 0 {
		return pattern[:i]
	}
	return pattern
}

// Walk calls visit for all entries below a directory that have not expired.
func (t *Tree) Walk(ctx context.Context, dir store.Path, visit func(store.Path, *Entry) error) error {
	return WalkRecords(ctx, t.store.List, dir, func(path store.Path, rec *store.Record) error {
		e, err := Decode(rec.Value)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if e.Expired(t.cutoff()) || IsReserved(path) {
			return nil
		}
		return visit(path, e)
	})
}

// Lister is store.Store.List.
type Lister func(context.Context, store.Path, store.ListOptions) ([]store.Record, error)

// WalkRecords calls visit for all records below a directory. A directory comes before its entries, and names are in byte order. The walk holds one
// page for each level in memory. It skips records that are removed meanwhile, and may miss records that are moved meanwhile.
func WalkRecords(ctx context.Context, lists Lister, dir store.Path, visit func(store.Path, *store.Record) error) error {
	opts := store.ListOptions{Limit: FirstBatch}
	for {
		list, err := lists(ctx, dir, opts)
		if IsNotFound(err) || errors.Is(err, store.ErrNotDirectory) {
			return nil
		}
		if err != nil {
			return err
		}
		for i := range list {
			rec := &list[i]
			opts.After = rec.Name
			path := Join(dir, rec.Name)
			if err := visit(path, rec); err != nil {
				return err
			}
			if rec.Dir {
				if err := WalkRecords(ctx, lists, path, visit); err != nil {
					return err
				}
			}
		}
		if len(list) < opts.Limit {
			return nil
		}
		opts.Limit = nextBatch(list)
	}
}
