// Package bolt is the filer's embedded store: one bbolt file and two logs, used by one filer at a time.
//
// Changes are durable when they are answered. Every row has checksums. A damaged store serves what is sound and takes no changes.
// On a full disk the store serves reads and deletions.
//
//	s, err := bolt.Open(dir, filer.StoreOptions())
package bolt

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/store"
	"weed/internal/disk/reserve"
	"weed/internal/meta/fence"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
)

// ErrInUse says that another process has the store open.
var ErrInUse = boltkv.ErrInUse

// Store is a store.Store on one bbolt file and its logs.
type Store struct {
	rules
	rawRows
	movable
	engine      *boltkv.Engine
	inlineBytes int64
}

// rules keeps the other methods of kvstore.Store out of this package's API.
type rules = store.Store

// rawRows serves backups.
type rawRows = raw.Store

// movable serves migrations.
type movable interface {
	fence.Store
	fence.Queues
}

var (
	_ store.ContentStore = (*Store)(nil)
	_ store.Checker      = (*Store)(nil)
)

// Open opens the store in a directory, which is created if necessary. A store of an older release is migrated first.
// A store that another process uses is an error, and so are logs that have lost a durable change.
func Open(dir string, opts store.Options) (*Store, error) {
	engine, err := boltkv.Open(dir, opts.Log)
	if err != nil {
		return nil, err
	}
	return newStore(engine, opts)
}

// OpenPlain opens a store that makes each change one transaction of the file, without logs. It is a baseline for benchmarks: as
// safe as the other, and slower.
func OpenPlain(dir string, opts store.Options) (*Store, error) {
	engine, err := boltkv.OpenPlain(dir)
	if err != nil {
		return nil, err
	}
	return newStore(engine, opts)
}

func newStore(engine *boltkv.Engine, opts store.Options) (*Store, error) {
	if !engine.HasChecksums() {
		opts.Size = nil // an older release may still open the file, and would not keep the counts
	}
	s := kvstore.New(engine, opts)
	if opts.Size != nil && engine.Damage() == nil {
		// A full or damaged store still serves. Its buckets are counted by listing.
		if err := s.CountBuckets(context.Background()); err != nil && engine.Damage() == nil && !reserve.IsNoSpace(err) {
			return nil, errors.Join(fmt.Errorf("count the objects of buckets: %w", err), s.Close())
		}
	}
	return &Store{s, s, s, engine, opts.InlineBytes}, nil
}

// SetFence implements fence.Store.
func (s *Store) SetFence(ctx context.Context, was, next fence.Fence) error {
	if !s.engine.HasChecksums() {
		return errors.New("filer.db still has the format of an older release, which would ignore the fence: free enough disk space for a copy of the file")
	}
	return s.movable.SetFence(ctx, was, next)
}

// Outdated implements format.Census. No other process can have the store open.
func (s *Store) Outdated(context.Context, format.Number) ([]string, error) {
	if !s.engine.HasChecksums() {
		return []string{"filer.db still has the format of 0.2.0 or earlier, and the log of the last start says why"}, nil
	}
	return nil, nil
}

// TakesContents implements store.ContentStore.
func (s *Store) TakesContents() bool { return s.engine.TakesContents(s.inlineBytes) }

// Check implements store.Checker.
func (s *Store) Check(ctx context.Context) error { return s.engine.Check(ctx) }

// Damage implements store.Checker.
func (s *Store) Damage() error { return s.engine.Damage() }
