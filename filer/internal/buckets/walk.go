package buckets

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
)

// BucketSets are the sets of a bucket, by their names. Rows may move from objects to history, never back: those who look at
// all chunks meet each.
var BucketSets = []struct {
	Set  store.Set
	Name string
}{{store.Objects, "objects"}, {store.History, "history"}, {store.Uploads, "uploads"}, {store.Parts, "parts"}}

// BucketRow says where a row is.
type BucketRow struct {
	Bucket string
	Set    store.Set
	Name   store.Name
}

// Path tells people which object a row is of.
func (r *BucketRow) Path() store.Path {
	if r.Set == store.Parts {
		return store.Path(fmt.Sprintf("s3://%s: part %d of upload %s", r.Bucket, objects.PartNumber(r.Name.ID), r.Name.Key))
	}
	return store.Path("s3://" + r.Bucket + "/" + r.Name.Key)
}

// VisitBuckets calls bucket for all S3 buckets of the store, or for only one unless that is "", and row for the rows of each,
// with their bodies. What is removed meanwhile is left out. Reads go through try.
func (b *Service) VisitBuckets(ctx context.Context, only string, try func(context.Context, func() error) error, bucket func(*store.Record) error, row func(BucketRow, *store.Row) error) error {
	rows, err := b.Store.Buckets()
	if errors.Is(err, store.ErrNoBuckets) {
		return nil
	}
	if err != nil {
		return err
	}
	for opts := (store.ListOptions{Prefix: only, Limit: tree.FirstBatch}); ; {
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
			for _, s := range BucketSets {
				if err == nil {
					err = VisitRows(ctx, rows, try, BucketRow{Bucket: list[i].Name, Set: s.Set}, row)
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

func VisitRows(ctx context.Context, rows store.Buckets, try func(context.Context, func() error) error, at BucketRow, visit func(BucketRow, *store.Row) error) error {
	opts := store.PageOptions{Limit: store.MaxListLimit / 10, Bodies: true}
	for more := true; more; {
		var page store.Page
		err := try(ctx, func() (err error) { page, err = rows.Rows(ctx, at.Bucket, at.Set, opts); return err })
		if errors.Is(err, store.ErrNoBucket) {
			return nil
		}
		if err != nil {
			return err
		}
		for i := range page.Rows {
			at.Name = page.Rows[i].Name
			if err := visit(at, &page.Rows[i]); err != nil {
				return err
			}
		}
		opts.From, more = page.Next, page.More
	}
	return nil
}

// Once is a try of VisitBuckets that gives up at the first failure.
func Once(_ context.Context, do func() error) error { return do() }
