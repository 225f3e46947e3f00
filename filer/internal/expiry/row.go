package expiry

import (
	"context"
	"errors"

	"weed/filer/store"
	"weed/internal/meta/format"
)

// progressRow keeps the progress of one bucket.
type progressRow interface {
	// Read returns nil and 0 if nothing was written.
	Read(ctx context.Context) ([]byte, store.Version, error)
	// Write fails with store.ErrConflict unless the row has the version was.
	Write(ctx context.Context, was store.Version, value []byte) (store.Version, error)
}

// rowOf returns a note in the bucket, which is removed with the bucket. A store in the first format has no notes, and uses a setting.
func (w *Worker) rowOf(ctx context.Context, bucket string) (progressRow, error) {
	note, err := w.Buckets.LifecycleNoteOf(ctx, bucket)
	if errors.Is(err, format.ErrOld) || errors.Is(err, format.ErrFrozen) {
		return setting{w.Store, settingPrefix + bucket}, nil
	}
	return note, err
}

type setting struct {
	store store.Store
	name  string
}

func (s setting) Read(ctx context.Context) ([]byte, store.Version, error) {
	return s.store.Setting(ctx, s.name)
}

func (s setting) Write(ctx context.Context, was store.Version, value []byte) (store.Version, error) {
	return s.store.SetSetting(ctx, s.name, was, value)
}
