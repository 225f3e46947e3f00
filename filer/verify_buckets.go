package filer

import (
	"context"
	"errors"
	"slices"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/blob"
)

// readBuckets calls visit for all rows of S3 buckets, as entries without a path in the tree. One that can't be read is
// told: nobody knows what it refers to.
func (v *verifier) readBuckets(ctx context.Context, visit func(context.Context, bucketRow, *Entry) error) error {
	return v.f.visitBuckets(ctx, "", again, func(*store.Record) error { return nil }, func(at bucketRow, row *store.Row) error {
		v.looked.Add(1)
		chunks, err := objects.Chunks(row)
		if err != nil {
			v.fail("%s: %v", at.path(), err)
			return nil
		}
		return visit(ctx, at, &Entry{Chunks: chunks})
	})
}

// visitRow marks what a row refers to, and notes what of it is not there.
func (v *verifier) visitRow(ctx context.Context, at bucketRow, e *Entry) error {
	if v.first && at.set == store.Objects {
		v.result.Files++
	}
	return v.match(ctx, suspect{path: at.path(), row: &at}, e)
}

// rowRefers reports whether a row refers to a chunk now.
func (v *verifier) rowRefers(ctx context.Context, at *bucketRow, fid blob.FileID) (refers bool, err error) {
	rows, err := v.f.store.Buckets()
	if err != nil {
		return false, err
	}
	var row store.Row
	err = again(ctx, func() error {
		row, err = rows.Row(ctx, at.bucket, at.set, at.name)
		return err
	})
	if isNotFound(err) || errors.Is(err, store.ErrNoBucket) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	chunks, err := objects.Chunks(&row)
	return slices.ContainsFunc(chunks, func(c Chunk) bool { return c.FID == fid }), err
}
