// Package capability says what a metadata store can do beyond store.Store. No other package asks a store for an optional interface.
package capability

import (
	"context"
	"reflect"

	"github.com/prometheus/client_golang/prometheus"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/raw"
)

// Store is the capabilities of a store. A field is nil if the store lacks that capability.
type Store struct {
	Contents   store.ContentStore
	Spread     store.SpreadStore
	Checker    store.Checker
	Replicated store.Replicated
	Degradable store.Degradable
	Members    interface{ Unsound() []string } // the addresses of the copies that Degradable describes
	Reads      store.SharedReads
	Raw        raw.Store     // backups
	Fence      fence.Store   // migrations
	Events     fence.Queues  // migrations of event queues
	Census     format.Census // formats after the first
	Metrics    interface{ Register(prometheus.Registerer) }
	Database   Database
}

// Database is a store on a database server that its operator configures and fails over.
type Database interface {
	// Risks describes each property of the server that can lose acknowledged changes, with its remedy.
	Risks(context.Context) ([]string, error)
	// Timeline is 1 for a new database, and changes whenever the database may have lost its latest commits.
	Timeline(context.Context) (int64, error)
}

// Of returns the capabilities of a store. It uses reflection, so callers keep the result.
//
// A wrapper has the capabilities of the store that it wraps, unless it implements them itself. Otherwise a wrapper that only counts calls
// would turn off the protection of reads and backups. See store.Wrapper.
func Of(s store.Store) (c Store) {
	for ; s != nil; s = unwrap(s) {
		find(s, &c.Contents)
		find(s, &c.Spread)
		find(s, &c.Checker)
		find(s, &c.Replicated)
		find(s, &c.Degradable)
		find(s, &c.Members)
		find(s, &c.Reads)
		find(s, &c.Raw)
		find(s, &c.Fence)
		find(s, &c.Events)
		find(s, &c.Census)
		find(s, &c.Metrics)
		find(s, &c.Database)
	}
	return c
}

// find sets an interface to v, if it is still nil and v implements it.
func find[T comparable](v any, into *T) {
	var none T
	if *into == none {
		*into, _ = v.(T)
	}
}

// unwrap returns the store that s wraps, or nil.
func unwrap(s store.Store) store.Store {
	if w, ok := s.(store.Wrapper); ok {
		return w.Unwrap()
	}
	v := reflect.Indirect(reflect.ValueOf(s))
	for i := 0; v.Kind() == reflect.Struct && i < v.NumField(); i++ {
		if f := v.Type().Field(i); f.Anonymous && f.IsExported() && f.Type.Kind() == reflect.Interface {
			if inner, ok := v.Field(i).Interface().(store.Store); ok {
				return inner
			}
		}
	}
	return nil
}

// Buckets is the capabilities of a store's buckets. A field is nil if they lack that capability.
type Buckets struct {
	Counter  store.Counter
	Extended store.Extended
	Queues   store.Queues
	Pinger   interface{ Ping(context.Context) error }
}

// OfBuckets returns the capabilities of buckets. It does not look into wrappers: Extended reads rows, and must not bypass a wrapper that changes them.
// A feature that needs a missing capability is refused by name.
func OfBuckets(b store.Buckets) (c Buckets) {
	find(b, &c.Counter)
	find(b, &c.Extended)
	find(b, &c.Queues)
	find(b, &c.Pinger)
	return c
}
