package forward

import (
	"context"

	"weed/filer/store"
)

type (
	rowArgs struct {
		Bucket string
		Set    store.Set
		Name   store.Name
	}
	pagesArgs struct {
		Bucket string
		Wanted []store.PageRequest
	}
	changeArgs struct {
		Bucket string
		Change store.Change
	}
)

var (
	opBucket = define(32, reads, func(ctx context.Context, l leader, name *string) (store.Record, error) {
		return l.Buckets.Bucket(ctx, *name)
	})
	opBuckets = define(33, reads, func(ctx context.Context, l leader, opts *store.ListOptions) ([]store.Record, error) {
		return l.Buckets.Buckets(ctx, *opts)
	})
	opPutBucket = define(34, changes, func(ctx context.Context, l leader, a *namedValue) (store.Version, error) {
		return l.Buckets.PutBucket(ctx, a.Name, a.Version, a.Value)
	})
	opRemoveBucket = defineChange(35, func(ctx context.Context, l leader, a *namedValue) error {
		return l.Buckets.RemoveBucket(ctx, a.Name, a.Version)
	})
	opRow = define(36, reads, func(ctx context.Context, l leader, a *rowArgs) (store.Row, error) {
		return l.Buckets.Row(ctx, a.Bucket, a.Set, a.Name)
	})
	opPages = define(37, reads, func(ctx context.Context, l leader, a *pagesArgs) ([]store.Page, error) {
		return l.Rows.Extended.Pages(ctx, a.Bucket, a.Wanted)
	})
	opChange = define(38, changes, func(ctx context.Context, l leader, a *changeArgs) (store.Version, error) {
		return l.Buckets.Change(ctx, a.Bucket, a.Change)
	})
	opUsage = define(39, reads, func(ctx context.Context, l leader, name *string) (store.Usage, error) {
		return l.Rows.Counter.Usage(ctx, *name)
	})
	opBucketHeld = define(40, reads, func(ctx context.Context, l leader, name *string) (store.Usage, error) {
		return l.Rows.Extended.Held(ctx, *name)
	})
)

// buckets implements store.Buckets, store.Counter and store.Extended.
type buckets struct{ client *Client }

var (
	_ store.Counter  = buckets{}
	_ store.Extended = buckets{}
)

// Buckets implements store.Store.
func (c *Client) Buckets() (store.Buckets, error) { return buckets{c}, nil }

// Ping is Store.Ping for the S3 gateway.
func (b buckets) Ping(ctx context.Context) error { return b.client.Ping(ctx) }

func (b buckets) Bucket(ctx context.Context, name string) (store.Record, error) {
	return opBucket.call(ctx, b.client, name)
}

func (b buckets) Buckets(ctx context.Context, opts store.ListOptions) ([]store.Record, error) {
	return opBuckets.call(ctx, b.client, opts)
}

func (b buckets) PutBucket(ctx context.Context, name string, was store.Version, value []byte) (store.Version, error) {
	return opPutBucket.call(ctx, b.client, namedValue{name, was, value})
}

func (b buckets) RemoveBucket(ctx context.Context, name string, was store.Version) error {
	return opRemoveBucket.exec(ctx, b.client, namedValue{Name: name, Version: was})
}

func (b buckets) Row(ctx context.Context, bucket string, set store.Set, name store.Name) (store.Row, error) {
	return opRow.call(ctx, b.client, rowArgs{bucket, set, name})
}

func (b buckets) Rows(ctx context.Context, bucket string, set store.Set, opts store.PageOptions) (store.Page, error) {
	pages, err := b.Pages(ctx, bucket, []store.PageRequest{{Set: set, PageOptions: opts}})
	if err != nil {
		return store.Page{}, err
	}
	return pages[0], nil
}

func (b buckets) Pages(ctx context.Context, bucket string, wanted []store.PageRequest) ([]store.Page, error) {
	return opPages.call(ctx, b.client, pagesArgs{bucket, wanted})
}

func (b buckets) Held(ctx context.Context, name string) (store.Usage, error) {
	return opBucketHeld.call(ctx, b.client, name)
}

func (b buckets) Change(ctx context.Context, bucket string, change store.Change) (store.Version, error) {
	return opChange.call(ctx, b.client, changeArgs{bucket, change})
}

func (b buckets) Usage(ctx context.Context, name string) (store.Usage, error) {
	return opUsage.call(ctx, b.client, name)
}
