package format

import (
	"context"
	"errors"

	"weed/filer/store"
	"weed/internal/meta/kv/raw"
)

// IsNew reports whether no server has used a store, and the store has no format yet.
//
// Servers of every release give a store its id at their start, and so do a restore and a migration. Names count too, because a store that
// was salvaged may have lost its id.
func IsNew(ctx context.Context, s store.Store) (bool, error) {
	for _, name := range []string{raw.SettingID, Setting} {
		if _, version, err := s.Setting(ctx, name); err != nil || version != 0 {
			return false, err
		}
	}
	return IsEmpty(ctx, s)
}

// IsEmpty reports whether a store that can have buckets has no file, directory or bucket.
func IsEmpty(ctx context.Context, s store.Store) (bool, error) {
	first := store.ListOptions{Limit: 1}
	if entries, err := s.List(ctx, "/", first); err != nil || len(entries) > 0 {
		return false, err
	}
	rows, err := s.Buckets()
	if err != nil {
		return false, err
	}
	buckets, err := rows.Buckets(ctx, first)
	return err == nil && len(buckets) == 0, err
}

// Begin gives a new store the latest format that all its servers know, and leaves any other store alone. c is nil for a frozen store.
//
// Begin must come before the store gets its id. After a crash the store is then either raised or still new.
// Errors: ErrInUse if the new store keeps the first format, because an older server uses it.
func Begin(ctx context.Context, s store.Store, c Census) error {
	if c == nil {
		return nil
	}
	if isNew, err := IsNew(ctx, s); err != nil || !isNew {
		return err
	}
	err := Raise(ctx, s, c)
	if errors.Is(err, ErrInUse) {
		err = RaiseTo(ctx, s, c, Fields)
	}
	if !errors.Is(err, store.ErrConflict) { // after a conflict, another server has raised the format
		return err
	}
	return nil
}

// KeptAdvice is the warning for a new store that Begin could not raise.
const KeptAdvice = "the new metadata store keeps the format of weed 0.3.0: upgrade all servers, and run store.upgrade in weed shell"
