package filer

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/objects"
	"weed/filer/store"
)

// bucketSets are the sets of a bucket, by their names. Rows may move from objects to history, never back: those who look at
// all chunks meet each.
var bucketSets = []struct {
	set  store.Set
	name string
}{{store.Objects, "objects"}, {store.History, "history"}, {store.Uploads, "uploads"}, {store.Parts, "parts"}}

// bucketRow says where a row is.
type bucketRow struct {
	bucket string
	set    store.Set
	name   store.Name
}

// path tells people which object a row is of.
func (r *bucketRow) path() store.Path {
	if r.set == store.Parts {
		return store.Path(fmt.Sprintf("s3://%s: part %d of upload %s", r.bucket, objects.PartNumber(r.name.ID), r.name.Key))
	}
	return store.Path("s3://" + r.bucket + "/" + r.name.Key)
}

// visitBuckets calls bucket for all S3 buckets of the store, or for only one unless that is "", and row for the rows of each,
// with their bodies. What is removed meanwhile is left out. Reads go through try.
func (f *Filer) visitBuckets(ctx context.Context, only string, try func(context.Context, func() error) error, bucket func(*store.Record) error, row func(bucketRow, *store.Row) error) error {
	rows, err := f.store.Buckets()
	if errors.Is(err, store.ErrNoBuckets) {
		return nil
	}
	if err != nil {
		return err
	}
	for opts := (store.ListOptions{Prefix: only, Limit: firstBatch}); ; {
		var list []store.Record
		if err := try(ctx, func() (err error) { list, err = rows.Buckets(ctx, opts); return err }); err != nil {
			return err
		}
		for i := range list {
			opts.After = list[i].Name
			if only != "" && list[i].Name != only {
				continue
			}
			err := bucket(&list[i])
			for _, s := range bucketSets {
				if err == nil {
					err = visitRows(ctx, rows, try, bucketRow{bucket: list[i].Name, set: s.set}, row)
				}
			}
			if err != nil {
				return err
			}
		}
		if len(list) < opts.Limit {
			return nil
		}
	}
}

func visitRows(ctx context.Context, rows store.Buckets, try func(context.Context, func() error) error, at bucketRow, visit func(bucketRow, *store.Row) error) error {
	opts := store.PageOptions{Limit: store.MaxListLimit / 10, Bodies: true}
	for more := true; more; {
		var page store.Page
		err := try(ctx, func() (err error) { page, err = rows.Rows(ctx, at.bucket, at.set, opts); return err })
		if errors.Is(err, store.ErrNoBucket) {
			return nil
		}
		if err != nil {
			return err
		}
		for i := range page.Rows {
			at.name = page.Rows[i].Name
			if err := visit(at, &page.Rows[i]); err != nil {
				return err
			}
		}
		opts.From, more = page.Next, page.More
	}
	return nil
}

// once is a try of visitBuckets that gives up at the first failure.
func once(_ context.Context, do func() error) error { return do() }
