package memory

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weed/filer/store"
)

// bucket is an S3 bucket. Its listings go through all that it holds.
type bucket struct {
	rec  store.Record
	sets [store.Parts + 1]map[store.Name]store.Row
}

type buckets struct{ *Store }

// Buckets implements store.Store.
func (s *Store) Buckets() (store.Buckets, error) { return buckets{s}, nil }

// Bucket implements store.Buckets.
func (s buckets) Bucket(ctx context.Context, name string) (store.Record, error) {
	unlock, err := s.lock(ctx)
	if err != nil {
		return store.Record{}, err
	}
	defer unlock()
	b := s.buckets[name]
	if b == nil {
		return store.Record{}, store.ErrNoBucket
	}
	return b.copy(), nil
}

func (b *bucket) copy() store.Record {
	rec := b.rec
	rec.Value = slices.Clone(rec.Value)
	return rec
}

// Buckets implements store.Buckets.
func (s buckets) Buckets(ctx context.Context, opts store.ListOptions) ([]store.Record, error) {
	unlock, err := s.lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	var list []store.Record
	for _, name := range slices.Sorted(maps.Keys(s.buckets)) {
		if len(list) < opts.Limit && strings.HasPrefix(name, opts.Prefix) && (name > opts.After || opts.Inclusive && name == opts.After) {
			list = append(list, s.buckets[name].copy())
		}
	}
	return list, nil
}

// PutBucket implements store.Buckets.
func (s buckets) PutBucket(ctx context.Context, name string, was store.Version, value []byte) (store.Version, error) {
	unlock, err := s.lock(ctx)
	if err != nil {
		return 0, err
	}
	defer unlock()
	b := s.buckets[name]
	inTree := s.look(store.BucketsDir + "/" + store.Path(name))
	switch {
	case b != nil: // it may hide what older programs have put into the tree
	case was == store.OverDir && (inTree == nil || !inTree.rec.Dir):
		return 0, store.ErrNotDirectory
	case was == store.OverDir:
		was = 0
	case was == 0 && inTree != nil:
		return 0, store.ErrInTree
	}
	if b == nil {
		b = &bucket{}
		for i := range b.sets {
			b.sets[i] = map[store.Name]store.Row{}
		}
	}
	if b.rec.Version != was {
		return 0, store.ErrConflict
	}
	s.version++
	b.rec = store.Record{Name: name, Version: s.version, Value: slices.Clone(value)}
	s.buckets[name] = b
	return s.version, nil
}

// RemoveBucket implements store.Buckets.
func (s buckets) RemoveBucket(ctx context.Context, name string, was store.Version) error {
	unlock, err := s.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	b := s.buckets[name]
	switch {
	case b == nil:
		return store.ErrNoBucket
	case b.rec.Version != was:
		return store.ErrConflict
	case len(b.sets[store.Objects])+len(b.sets[store.History]) > 0:
		return store.ErrBucketNotEmpty
	}
	for _, set := range b.sets {
		s.detached = slices.AppendSeq(s.detached, maps.Values(set))
	}
	delete(s.buckets, name)
	return nil
}

// Row implements store.Buckets.
func (s buckets) Row(ctx context.Context, name string, set store.Set, row store.Name) (store.Row, error) {
	unlock, err := s.lock(ctx)
	if err != nil {
		return store.Row{}, err
	}
	defer unlock()
	b := s.buckets[name]
	if b == nil {
		return store.Row{}, store.ErrNoBucket
	}
	r, ok := b.sets[set][row]
	if !ok {
		return store.Row{}, store.ErrNotFound
	}
	return own(r, true), nil
}

// own returns a copy of a row, with its body or without.
func own(r store.Row, body bool) store.Row {
	r.Head, r.Body = slices.Clone(r.Head), slices.Clone(r.Body)
	if !body {
		r.Body = nil
	}
	return r
}

func compare(a, b store.Name) int {
	return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.ID, b.ID))
}

// Rows implements store.Buckets.
func (s buckets) Rows(ctx context.Context, name string, set store.Set, opts store.PageOptions) (page store.Page, err error) {
	unlock, err := s.lock(ctx)
	if err != nil {
		return page, err
	}
	defer unlock()
	b := s.buckets[name]
	if b == nil {
		return page, store.ErrNoBucket
	}
	seen, bytes := "", 0
	for _, at := range slices.SortedFunc(maps.Keys(b.sets[set]), compare) {
		if !strings.HasPrefix(at.Key, opts.Prefix) || compare(at, opts.From) < 0 || seen != "" && strings.HasPrefix(at.Key, seen) {
			continue
		}
		if len(page.Rows)+len(page.Prefixes) == opts.Limit || bytes > store.MaxPageBytes {
			page.More = true
			return page, nil
		}
		if common, ok := store.CommonPrefix(at.Key, opts.Prefix, opts.Delimiter); ok {
			seen = common
			page.Prefixes = append(page.Prefixes, common)
			page.Next = store.Name{Key: store.Behind(common)}
			continue
		}
		r := own(b.sets[set][at], opts.Bodies)
		page.Rows = append(page.Rows, r)
		page.Next = store.Name{Key: at.Key, ID: at.ID + "\x00"}
		bytes += len(r.Head) + len(r.Body)
	}
	page.Next = store.Name{}
	return page, nil
}

// Change implements store.Buckets.
func (s buckets) Change(ctx context.Context, name string, change store.Change) (store.Version, error) {
	unlock, err := s.lock(ctx)
	if err != nil {
		return 0, err
	}
	defer unlock()
	b := s.buckets[name]
	if b == nil {
		return 0, store.ErrNoBucket
	}
	for _, e := range change.Edits {
		switch old, ok := b.sets[e.Set][e.Name]; {
		case e.Was == store.Any && !ok:
			return 0, fmt.Errorf("%q: %w", e.Name, store.ErrNotFound)
		case e.Was != store.Any && old.Version != e.Was:
			return 0, fmt.Errorf("%q: %w", e.Name, store.ErrConflict)
		}
	}
	for _, f := range change.Takes {
		if n := s.look(f.Path); n == nil || n.rec.Dir || n.rec.Version != f.Was {
			return 0, fmt.Errorf("%s: %w", f.Path, store.ErrConflict)
		}
	}
	if err := s.use(change.Effects); err != nil {
		return 0, err
	}
	for _, f := range change.Takes {
		dir, name, _ := s.above(f.Path)
		delete(dir.children, name)
	}
	s.apply(change.Effects)
	s.version++
	for _, e := range change.Edits {
		row := own(store.Row{Name: e.Name, Version: s.version, Head: e.Head, Body: e.Body}, true)
		switch e.Do {
		case store.Remove:
			delete(b.sets[e.Set], e.Name)
			continue
		case store.Touch:
			row = b.sets[e.Set][e.Name]
			row.Version = s.version
		}
		b.sets[e.Set][e.Name] = row
	}
	for _, run := range change.Detach {
		for at, row := range b.sets[store.Parts] {
			if at.Key == run.Upload && at.ID >= run.From && (run.To == "" || at.ID < run.To) {
				s.detached = append(s.detached, row)
				delete(b.sets[store.Parts], at)
			}
		}
	}
	return s.version, nil
}

// sweepRow turns the chunks of the last detached row into drops.
func (s *Store) sweepRow() error {
	last := len(s.detached) - 1
	r := s.detached[last]
	s.detached = s.detached[:last]
	for _, value := range [][]byte{r.Head, r.Body} {
		if value == nil {
			continue
		}
		fids, err := s.opts.FIDs(value)
		if err != nil {
			return err
		}
		s.addDrops(fids)
	}
	return nil
}
