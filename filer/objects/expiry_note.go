package objects

import (
	"context"
	"errors"

	"weed/filer/store"
)

// noteLifecycle is the name of the note in which lifecycle passes keep their progress.
const noteLifecycle = "lifecycle"

// LifecycleNote is the row in which a bucket keeps the progress of its lifecycle passes. It is removed with the bucket.
type LifecycleNote struct {
	b      *Buckets
	bucket string
}

// LifecycleNoteOf returns the note of a bucket. Errors: format.ErrOld or format.ErrFrozen if the store can't have notes.
func (b *Buckets) LifecycleNoteOf(ctx context.Context, bucket string) (LifecycleNote, error) {
	return LifecycleNote{b, bucket}, b.catalog.gate.check(ctx)
}

// Read returns the value and its version; nil and 0 if there is none. Errors: ErrNoBucket.
func (n LifecycleNote) Read(ctx context.Context) ([]byte, store.Version, error) {
	row, err := n.b.rows.Row(ctx, n.bucket, store.Notes, store.Name{Key: noteLifecycle})
	if errors.Is(err, store.ErrNotFound) {
		return nil, 0, nil
	}
	return row.Head[min(1, len(row.Head)):], row.Version, err
}

// Write replaces the value of a version. Errors: store.ErrConflict, ErrNoBucket.
func (n LifecycleNote) Write(ctx context.Context, was store.Version, value []byte) (store.Version, error) {
	edit := store.Edit{Set: store.Notes, Name: store.Name{Key: noteLifecycle}, Was: was, Head: append([]byte{noteLayout}, value...)}
	return n.b.rows.Change(ctx, n.bucket, store.Change{Edits: []store.Edit{edit}})
}
