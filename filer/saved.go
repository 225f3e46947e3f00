package filer

import (
	"context"
	"time"

	"weed/filer/codec"
	"weed/filer/internal/tree"
	"weed/filer/store"
)

// EachSaved visits the entry at a path of a store that nobody changes, and all entries below it. A directory comes before its entries.
// The root and the filer's own paths are left out. Errors: store.ErrNotFound.
func EachSaved(ctx context.Context, s store.Store, path store.Path, visit func(store.Path, *store.Record, *Entry) error) error {
	decode := func(at store.Path, rec *store.Record) error {
		if tree.IsReserved(at) {
			return nil
		}
		e, err := tree.Decode(rec.Value)
		if err != nil {
			return err
		}
		return visit(at, rec, (*Entry)(e))
	}
	if path != "/" {
		rec, err := s.Find(ctx, path)
		if err == nil {
			err = decode(path, &rec)
		}
		if err != nil || !rec.Dir {
			return err
		}
	}
	return tree.WalkRecords(ctx, s.List, path, decode)
}

// SavedChunks returns the chunks that the value of a file needs at a time. It returns nil if the file has expired, or can't be read.
func SavedChunks(value []byte, now time.Time) []codec.Chunk {
	e, err := tree.Decode(value)
	if err != nil || e.Expired(now) {
		return nil
	}
	return e.Chunks
}

// IsAside reports whether a path is below /lost+found. Checks do not report the missing chunks of such a file.
func IsAside(path store.Path) bool { return tree.IsAside(path) }
