package tree

import (
	"context"
	"fmt"

	"weed/filer/store"
	"weed/internal/task/retry"
)

// Load stores a saved entry at a path, replacing any entry there. The entry keeps the chunks that it lists.
func (t *Tree) Load(ctx context.Context, path store.Path, e *Entry) error {
	if path == "/" {
		return nil
	}
	return retry.While(IsConflict, func() error {
		old, version, err := t.Find(ctx, path)
		if err != nil && !IsNotFound(err) {
			return err
		}
		if old != nil && old.IsDir() != e.IsDir() {
			return fmt.Errorf("%s: %w", path, store.ErrIsDirectory)
		}
		effects := store.Effects{Drops: without(old.FIDs(), e.FIDs())}
		err = t.relocate(path, false, func() error {
			_, err := t.PutRecord(ctx, path, version, store.Record{Dir: e.IsDir(), Value: e.Encode()}, effects)
			return err
		})
		return err
	})
}
