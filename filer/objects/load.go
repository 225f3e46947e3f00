package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/blob"
)

// Chunks returns the chunks that a row refers to.
func Chunks(row *store.Row) ([]codec.Chunk, error) {
	o, err := objectOf(row)
	if err != nil {
		return nil, err
	}
	return o.content.chunks, nil
}

// UploadOf returns the upload whose parts belong to a row of a set, "" if there is none or the row can't be read.
func UploadOf(set store.Set, row *store.Row) string {
	if set == store.Uploads {
		return row.ID
	}
	o, err := objectOf(row)
	if err != nil {
		return ""
	}
	return o.content.upload
}

// LoadBucket puts a bucket that was saved in place of the one that is there. Rows stay.
func (b *Buckets) LoadBucket(ctx context.Context, name string, value []byte) error {
	_, err := decodeBucket(name, value)
	if err == nil {
		err = b.blobs.Show(ctx)
	}
	if err != nil {
		return err
	}
	for tries := 0; ; tries++ {
		old, err := b.rows.Bucket(ctx, name)
		if err != nil && !errors.Is(err, ErrNoBucket) {
			return err
		}
		if _, err = b.rows.PutBucket(ctx, name, old.Version, value); !isConflict(err) || tries == maxConflicts {
			return err
		}
	}
}

// LoadRow puts a row that was saved in place of the one that is there, with the chunks that it refers to.
func (b *Buckets) LoadRow(ctx context.Context, bucket string, set store.Set, row *store.Row) error {
	if err := checkKey(row.Key); err != nil {
		return err
	}
	if len(row.ID) > store.MaxIDBytes || len(row.Head) > store.MaxHeadBytes || len(row.Body) > store.MaxValueBytes {
		return fmt.Errorf("%q: %w", row.Key, ErrTooLarge)
	}
	next, err := objectOf(row)
	if err != nil {
		return err
	}
	for tries := 0; ; tries++ {
		var old *Object
		there, err := b.rows.Row(ctx, bucket, set, row.Name)
		if err == nil {
			old, err = objectOf(&there)
		}
		if err != nil && !isMissing(err) {
			return err
		}
		c := store.Change{Edits: []store.Edit{{Set: set, Name: row.Name, Was: old.was(), Head: row.Head, Body: row.Body}}}
		old.without(next).letGo(&c)
		if _, err = b.rows.Change(ctx, bucket, c); err == nil {
			b.collect(&c)
		}
		if !isConflict(err) || tries == maxConflicts {
			return err
		}
	}
}

// ImportBucket is LoadBucket for one of another program.
func (b *Buckets) ImportBucket(ctx context.Context, bucket *Bucket) error {
	return b.LoadBucket(ctx, bucket.Name, bucket.encode())
}

// Import is LoadRow for an object of another program, whose chunks are in the volumes.
func (b *Buckets) Import(ctx context.Context, bucket string, o Object, chunks []codec.Chunk) error {
	o.content = content{chunks: chunks}
	edit, err := o.write(store.Objects, "", 0)
	if err != nil {
		return err
	}
	return b.LoadRow(ctx, bucket, store.Objects, &store.Row{Name: edit.Name, Head: edit.Head, Body: edit.Body})
}

// without returns an object that refers to what this one does and another one doesn't.
func (o *Object) without(other *Object) *Object {
	if o == nil {
		return nil
	}
	rest := *o
	if o.content.upload == other.content.upload {
		rest.content.upload = ""
	}
	kept := make(map[blob.FileID]bool, len(other.content.chunks))
	for i := range other.content.chunks {
		kept[other.content.chunks[i].FID] = true
	}
	rest.content.chunks = slices.DeleteFunc(slices.Clone(o.content.chunks), func(c codec.Chunk) bool { return kept[c.FID] })
	return &rest
}
