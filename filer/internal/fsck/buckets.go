package fsck

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/filer/codec"
	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/blob"
)

// readBuckets calls visit for each row of the S3 buckets, as an entry without a path in the tree. An unreadable row is reported as a failure, because
// its chunks are unknown. visit must not keep the entry.
func (v *Run) readBuckets(ctx context.Context, visit func(context.Context, buckets.RowRef, *tree.Entry) error) error {
	var e tree.Entry
	return v.checker.Buckets.VisitBuckets(ctx, "", retry, func(*store.Record) error { return nil }, func(at buckets.RowRef, row *store.Row) error {
		v.looked.Add(1)
		chunks, err := objects.Chunks(row)
		if err != nil {
			v.fail("%s: %v", at.Path(), err)
			return nil
		}
		if v.first && at.Set <= store.History {
			v.checkAlias(ctx, at, row)
		}
		e.Chunks = chunks
		return visit(ctx, at, &e)
	})
}

// checkAlias reports an imported version that clients can't find by its id.
func (v *Run) checkAlias(ctx context.Context, at buckets.RowRef, row *store.Row) {
	all, err := v.checker.Buckets.Objects()
	if err == nil {
		err = retry(ctx, func() error { return all.Versions().CheckAlias(ctx, at.Bucket, row) })
	}
	if err != nil && !errors.Is(err, store.ErrNoBucket) {
		v.fail("%s: %v", at.Path(), err)
	}
}

// visitRow marks the chunks of a row, and records the chunks that were not listed.
func (v *Run) visitRow(ctx context.Context, at buckets.RowRef, e *tree.Entry) error {
	if v.first && at.Set == store.Objects {
		v.result.Files++
	}
	path := at.Path()
	if at.Set == store.History {
		path += " (a noncurrent version)"
	} else if at.Set == store.Aside {
		path += " (set aside)"
	}
	return v.match(ctx, suspect{path: path, row: &at}, e)
}

// lostPartsAtOnce is how many parts share one search for their keys.
const lostPartsAtOnce = 16 << 10

// notePart saves a part with missing chunks for reportParts.
func (v *Run) notePart(ctx context.Context, s suspect) (err error) {
	if n := len(v.lostParts); n == lostPartsAtOnce || n > 0 && v.lostParts[0].row.Bucket != s.row.Bucket {
		err = v.reportParts(ctx)
	}
	v.lostParts = append(v.lostParts, s)
	return err
}

// reportParts reports the noted parts under the keys of their objects. A part knows only its upload, so the bucket is read again.
func (v *Run) reportParts(ctx context.Context) error {
	parts := v.lostParts
	if v.lostParts = nil; len(parts) == 0 {
		return nil
	}
	byUpload := make(map[string][]*suspect)
	for i, s := range parts {
		byUpload[s.row.Name.Key] = append(byUpload[s.row.Name.Key], &parts[i])
	}
	name := func(owner buckets.RowRef, row *store.Row) error {
		for _, s := range byUpload[objects.UploadOf(owner.Set, row)] {
			part := fmt.Sprintf("part %d", objects.PartNumber(s.row.Name.ID))
			if owner.Set == store.Uploads {
				part += " of the unfinished upload " + row.ID
			}
			s.path = owner.Path() + store.Path(" ("+part+")")
		}
		return nil
	}
	for _, set := range []store.Set{store.Uploads, store.Objects, store.Aside} { // parts change owners in this order
		if err := v.checker.Buckets.VisitRows(ctx, retry, buckets.RowRef{Bucket: parts[0].row.Bucket, Set: set}, name); err != nil {
			return err
		}
	}
	for _, s := range parts {
		if err := v.reportMissing(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// countOnce lets only one of the lost parts of an object count.
func (v *Run) countOnce(d *danglingFile, part *buckets.RowRef) {
	upload := part.Bucket + "/" + part.Name.Key
	counted, reported := v.lostUploads[upload]
	if v.lostUploads == nil || len(v.lostUploads) >= maxDangling { // the parts of an upload follow each other
		v.lostUploads = map[string]bool{}
	}
	v.lostUploads[upload] = counted || d.counted
	d.counted, d.reported.Further = d.counted && !counted, reported
}

// rowRefers reports whether a row still refers to a chunk.
func (v *Run) rowRefers(ctx context.Context, at *buckets.RowRef, fid blob.FileID) (refers bool, err error) {
	rows, err := v.checker.Store.Buckets()
	if err != nil {
		return false, err
	}
	var row store.Row
	err = retry(ctx, func() error {
		row, err = rows.Row(ctx, at.Bucket, at.Set, at.Name)
		return err
	})
	if tree.IsNotFound(err) || errors.Is(err, store.ErrNoBucket) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	chunks, err := objects.Chunks(&row)
	return slices.ContainsFunc(chunks, func(c codec.Chunk) bool { return c.FID == fid }), err
}
