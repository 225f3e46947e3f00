package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"weed/filer/store"
)

// records returns the pages of a listing of a directory, or of the buckets.
func records(list func(context.Context, store.ListOptions) ([]store.Record, error)) pages[store.Record] {
	return func(ctx context.Context, after *store.Record) ([]store.Record, bool, error) {
		opts := store.ListOptions{Limit: pageItems}
		if after != nil {
			opts.After = after.Name
		}
		page, err := list(ctx, opts)
		return page, len(page) == pageItems, err
	}
}

func recordName(r *store.Record) string { return r.Name }

func sameRecord(a, b *store.Record) bool { return a.Dir == b.Dir && bytes.Equal(a.Value, b.Value) }

func child(dir store.Path, name string) store.Path {
	return store.Path(strings.TrimSuffix(string(dir), "/") + "/" + name)
}

// directory mirrors all below a directory that the target has. Without inSource it empties the directory.
func (p *pass) directory(ctx context.Context, dir store.Path, inSource bool) error {
	m := mirror[store.Record]{what: fmt.Sprintf("the directory %q", dir), key: recordName, same: sameRecord}
	m.to = records(func(ctx context.Context, opts store.ListOptions) ([]store.Record, error) {
		return p.to.List(ctx, dir, opts)
	})
	if inSource {
		m.from = records(func(ctx context.Context, opts store.ListOptions) ([]store.Record, error) {
			page, err := p.from.List(ctx, dir, opts)
			if !p.isLast && (errors.Is(err, store.ErrNotFound) || errors.Is(err, store.ErrNotDirectory)) {
				return nil, nil
			}
			return page, err
		})
	}
	m.write = func(ctx context.Context, found []difference[store.Record]) error {
		return each(ctx, p.writing, found, func(ctx context.Context, d difference[store.Record]) error { return p.entry(ctx, dir, d) })
	}
	m.visit = func(ctx context.Context, page []store.Record) error {
		var below []store.Path
		for _, r := range page {
			if r.Dir {
				below = append(below, child(dir, r.Name))
			}
		}
		p.directories.Add(int64(len(below)))
		p.files.Add(int64(len(page) - len(below)))
		return each(ctx, p.reading, below, func(ctx context.Context, dir store.Path) error { return p.directory(ctx, dir, true) })
	}
	return m.run(ctx, p)
}

// entry writes one difference of a directory.
func (p *pass) entry(ctx context.Context, dir store.Path, d difference[store.Record]) error {
	var was store.Version
	if d.has != nil {
		was = d.has.Version
	}
	if d.has != nil && (d.want == nil || d.want.Dir != d.has.Dir) {
		path := child(dir, d.has.Name)
		if d.has.Dir { // RemoveTree would have the chunks deleted
			if err := p.directory(ctx, path, false); err != nil {
				return err
			}
		}
		if err := p.to.Remove(ctx, path, was, store.Effects{}); err != nil || d.want == nil {
			return err
		}
		was = 0
	}
	path := child(dir, d.want.Name)
	_, err := p.to.Put(ctx, path, was, *d.want, store.Effects{})
	if errors.Is(err, store.ErrInBucket) {
		if err = p.makeWay(ctx, store.BucketPlace(path)); err == nil {
			_, err = p.to.Put(ctx, path, was, *d.want, store.Effects{})
		}
	}
	return err
}

// makeWay removes a bucket of the target, because no entry can be written to its place in the tree. If the source still has the bucket, the pass
// creates it again after the tree.
func (p *pass) makeWay(ctx context.Context, name string) error {
	p.displacing.Lock()
	defer p.displacing.Unlock()
	to, _ := p.to.s3()
	r, err := to.Bucket(ctx, name)
	if errors.Is(err, store.ErrNoBucket) {
		return nil
	}
	if err != nil {
		return err
	}
	return p.bucket(ctx, difference[store.Record]{has: &r})
}
