// Package pgstore is the filer's store on PostgreSQL: the rules of package kvstore on the engine of package pgkv. Any number of
// filers and gateways can share it.
package pgstore

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"weed/filer/store"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/pgkv"
	"weed/internal/meta/kvstore"
)

// Store is a store.Store. It is no store.ContentStore: contents go to the volume servers, so the database stays small.
type Store struct {
	*kvstore.Store
	*pgkv.Readers
	Engine *pgkv.Engine
}

// Open opens the store, and creates its tables if necessary. opts.Log gets a warning for each setting of the server that can lose data.
func Open(ctx context.Context, cfg pgkv.Config, opts store.Options) (*Store, error) {
	cfg.Log = opts.Log
	engine, err := pgkv.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if opts.Log != nil {
		warnings, err := engine.Risks(ctx)
		if err != nil {
			opts.Log.Warn("the settings of PostgreSQL could not be checked", "error", err)
		}
		for _, warning := range warnings {
			opts.Log.Warn(warning)
		}
	}
	return &Store{kvstore.New(engine, opts), pgkv.NewReaders(engine), engine}, nil
}

// Outdated implements format.Census.
func (s *Store) Outdated(ctx context.Context, to format.Number) ([]string, error) {
	return s.Engine.Outdated(ctx, to)
}

// Risks implements capability.Database.
func (s *Store) Risks(ctx context.Context) ([]string, error) { return s.Engine.Risks(ctx) }

// Timeline implements capability.Database.
func (s *Store) Timeline(ctx context.Context) (int64, error) { return s.Engine.Timeline(ctx) }

// Register adds the store's metrics to a registry.
func (s *Store) Register(r prometheus.Registerer) {
	add := func(name, help string, of func(pgkv.Stats) int64) {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(of(s.Engine.Stats())) }))
	}
	add("weed_postgres_round_trips_total", "Round trips to PostgreSQL.", func(s pgkv.Stats) int64 { return s.RoundTrips })
	add("weed_postgres_transactions_total", "Write transactions of the metadata store.", func(s pgkv.Stats) int64 { return s.Updates })
	add("weed_postgres_repeats_total", "Write transactions that ran again after a conflict.", func(s pgkv.Stats) int64 { return s.Repeats })
}
