package buckets

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
)

// Sets lists the row sets of a bucket with their names.
var Sets = []struct {
	Set  store.Set
	Name string
}{{store.Objects, "objects"}, {store.History, "history"}, {store.Uploads, "uploads"}, {store.Parts, "parts"}, {store.Aside, "aside"}}

// RowRef identifies a row of a bucket.
type RowRef struct {
	Bucket string
	Set    store.Set
	Name   store.Name
}

// Path names the row's object in a form for messages.
func (r *RowRef) Path() store.Path {
	if r.Set == store.Parts {
		return store.Path(fmt.Sprintf("s3://%s: part %d of upload %s", r.Bucket, objects.PartNumber(r.Name.ID), r.Name.Key))
	}
	return store.Path("s3://" + r.Bucket + "/" + r.Name.Key)
}

// VisitBuckets calls bucket for each S3 bucket, and row for each row of the bucket, with the row's body. If only is not "", it visits just that
// bucket. Rows that are removed meanwhile are skipped. Every read goes through try.
func (b *Service) VisitBuckets(ctx context.Context, only string, try func(context.Context, func() error) error,
	bucket func(*store.Record) error, row func(RowRef, *store.Row) error) error {
	return b.EachBucket(ctx, try, only, func(rec *store.Record) error {
		err := bucket(rec)
		for _, set := range []store.Set{store.Objects, store.Aside, store.Uploads, store.Parts} { // versions move from Objects to Aside
			if err == nil {
				err = b.VisitRows(ctx, try, RowRef{Bucket: rec.Name, Set: set}, row)
			}
		}
		return err
	})
}

// EachBucket is VisitBuckets without the rows.
func (b *Service) EachBucket(ctx context.Context, try func(context.Context, func() error) error, only string, visit func(*store.Record) error) error {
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
			if opts.After = list[i].Name; only != "" && list[i].Name != only {
				continue
			}
			if err := visit(&list[i]); err != nil {
				return err
			}
		}
		if len(list) < opts.Limit {
			return nil
		}
	}
}

// VisitRows calls visit for each row of one set of a bucket, with the row's body. Every read goes through try.
//
// The set Objects includes History. Versions move between the two in both directions, so a walk of one after the other could miss a version, and
// take its chunks for leaked.
func (b *Service) VisitRows(ctx context.Context, try func(context.Context, func() error) error, at RowRef, visit func(RowRef, *store.Row) error) error {
	rows, err := b.Store.Buckets()
	if err != nil {
		return err
	}
	all, err := b.Objects()
	if err != nil {
		return err
	}
	set, opts := at.Set, store.PageOptions{Limit: store.MaxListLimit / 10, Bodies: true}
	for more := true; more; {
		var page store.Page
		err := try(ctx, func() (err error) {
			if set == store.Objects {
				page, err = all.Versions().Rows(ctx, at.Bucket, opts)
			} else {
				page, err = rows.Rows(ctx, at.Bucket, set, opts)
			}
			return err
		})
		if errors.Is(err, store.ErrNoBucket) {
			return nil
		}
		if err != nil {
			return err
		}
		for i := range page.Rows {
			if at.Set, at.Name = set, page.Rows[i].Name; set == store.Objects && at.Name.ID != "" {
				at.Set = store.History
			}
			if err := visit(at, &page.Rows[i]); err != nil {
				return err
			}
		}
		opts.From, more = page.Next, page.More
	}
	return nil
}

// Once is a try function for VisitBuckets that never retries.
func Once(_ context.Context, do func() error) error { return do() }
