package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"weed/filer/store"
)

// s3 mirrors the buckets and the event queues. Without inSource it removes them.
func (p *pass) s3(ctx context.Context, inSource bool) error {
	from, _ := p.from.s3()
	to, ok := p.to.s3()
	if !ok {
		return nil // checkFits has seen that the source has none
	}
	m := mirror[store.Record]{what: "the buckets", to: records(to.Buckets.Buckets), key: recordName, same: sameRecord}
	if inSource {
		m.from = records(from.Buckets.Buckets)
	}
	m.write = func(ctx context.Context, found []difference[store.Record]) error {
		return each(ctx, p.writing, found, func(ctx context.Context, d difference[store.Record]) error { return p.unlessOutrun(p.bucket(ctx, d)) })
	}
	m.visit = func(ctx context.Context, page []store.Record) error {
		p.buckets.Add(int64(len(page)))
		return each(ctx, p.reading, page, func(ctx context.Context, r store.Record) error { return p.unlessOutrun(p.allRows(ctx, r.Name, true)) })
	}
	if err := m.run(ctx, p); err != nil {
		return err
	}
	return p.queues(ctx, inSource)
}

// unlessOutrun drops the errors of a bucket that the live source has created or removed during the pass. The next pass sees the result.
func (p *pass) unlessOutrun(err error) error {
	if !p.isLast && (errors.Is(err, store.ErrNoBucket) || errors.Is(err, store.ErrNotDirectory)) {
		return nil
	}
	return err
}

// bucket writes one difference of the list of buckets.
func (p *pass) bucket(ctx context.Context, d difference[store.Record]) (err error) {
	to, _ := p.to.s3()
	if err := p.sieve.bucket(d.want); err != nil {
		return err
	}
	switch {
	case d.want == nil:
		// The rows go first, because the store would have the chunks of open uploads deleted.
		if err = p.allRows(ctx, d.has.Name, false); err == nil {
			err = to.RemoveBucket(ctx, d.has.Name, d.has.Version)
		}
	case d.has != nil:
		_, err = to.PutBucket(ctx, d.want.Name, d.has.Version, d.want.Value)
	default:
		if _, err = to.PutBucket(ctx, d.want.Name, 0, d.want.Value); errors.Is(err, store.ErrInTree) { // the directory is being converted
			_, err = to.PutBucket(ctx, d.want.Name, store.OverDir, d.want.Value)
		}
	}
	return err
}

func (p *pass) allRows(ctx context.Context, bucket string, inSource bool) error {
	from, _ := p.from.s3()
	to, _ := p.to.s3()
	for set := store.Objects; set <= store.LastSet; set++ {
		m := mirror[store.Row]{what: fmt.Sprintf("set %d of the bucket %s", set, bucket), to: to.rows(bucket, set, true), key: (*store.Row).Text}
		if inSource {
			m.from = from.rows(bucket, set, true)
		}
		m.same = func(a, b *store.Row) bool { return bytes.Equal(a.Head, b.Head) && bytes.Equal(a.Body, b.Body) }
		m.write = func(ctx context.Context, found []difference[store.Row]) error {
			for _, d := range found {
				if err := p.sieve.row(bucket, d.want); err != nil {
					return err
				}
			}
			_, err := to.Change(ctx, bucket, store.Change{Edits: edits(set, found)}) // the target keeps its counts itself
			return err
		}
		m.visit = func(_ context.Context, page []store.Row) error {
			p.rows[set].Add(int64(len(page)))
			return nil
		}
		if err := m.run(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

func (s s3Side) rows(bucket string, set store.Set, bodies bool) pages[store.Row] {
	return func(ctx context.Context, after *store.Row) ([]store.Row, bool, error) {
		opts := store.PageOptions{Limit: pageItems, Bodies: bodies}
		if after != nil {
			opts.From = store.Name{Key: after.Key, ID: after.ID + "\x00"}
		}
		page, err := s.Rows(ctx, bucket, set, opts)
		return page.Rows, page.More, err
	}
}

func edits(set store.Set, found []difference[store.Row]) []store.Edit {
	list := make([]store.Edit, len(found))
	for i, d := range found {
		if d.has != nil {
			list[i] = store.Edit{Set: set, Name: d.has.Name, Was: d.has.Version, Do: store.Remove}
		}
		if d.want != nil {
			list[i] = store.Edit{Set: set, Name: d.want.Name, Was: list[i].Was, Do: store.Write, Head: d.want.Head, Body: d.want.Body}
		}
	}
	return list
}
