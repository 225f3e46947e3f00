// Package memory is a store.Store for tests. It keeps the whole contract but for durability, and it can be told to fail.
//
//	s := memory.New(store.Options{FIDs: filer.FIDs})
//	s.Fail(store.ErrUnavailable) // every call, until Fail(nil)
package memory

import (
	"context"

	"weed/filer/store"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/memkv"
	"weed/internal/meta/kvstore"
)

// Store is a store in memory.
type Store struct {
	rules
	engine *memkv.Engine
}

// rules keeps the other methods of kvstore.Store out of this package's API.
type rules = store.Store

// New returns an empty store.
func New(opts store.Options) *Store {
	engine := memkv.New()
	return &Store{kvstore.New(engine, opts), engine}
}

// Fail makes every call fail with err from now on. Fail(nil) lets calls work again.
func (s *Store) Fail(err error) { s.engine.Fail(err) }

// Outdated implements format.Census. No other process can use the store.
func (s *Store) Outdated(context.Context, format.Number) ([]string, error) { return nil, nil }
