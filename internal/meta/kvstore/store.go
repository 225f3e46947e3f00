// Package kvstore implements store.Store on any kv.Engine. It has the rules of the directory tree, of reservations (claims), of
// garbage (drops and sweeps) and of S3 buckets. FORMAT.md describes the rows.
package kvstore

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"iter"

	"weed/filer/store"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
)

const maxKeyBytes = 1024 // of the name of a claim, a setting or a bucket

// Store is a store.Store on an engine.
type Store struct {
	engine kv.Engine
	names  kv.Engine // engine, for the requests of clients
	opts   store.Options
}

var _ store.Store = (*Store)(nil)

// New returns a store that owns the engine. With opts.Size it counts the objects of new buckets; see also CountBuckets.
func New(engine kv.Engine, opts store.Options) *Store {
	return &Store{engine: fenced{engine}, names: loaded{fenced{engine}}, opts: opts}
}

// view returns what read finds in a snapshot.
func view[T any](ctx context.Context, e kv.Engine, read func(reader) (T, error)) (result T, err error) {
	err = e.View(ctx, func(r kv.Reader) (err error) {
		result, err = read(reader{r})
		return err
	})
	if err != nil {
		var none T
		return none, err
	}
	return result, nil
}

// update returns the result of a transaction. After an error write may still be running, so its result is not read.
func update[T any](ctx context.Context, e kv.Engine, cost kv.Cost, write func(txn) (T, error)) (none T, err error) {
	var result T
	err = e.Update(ctx, cost, func(t kv.Txn) (err error) {
		result, err = write(txn{t, reader{t}})
		return err
	})
	if err != nil {
		return none, err
	}
	return result, nil
}

// change is update for a transaction without a result.
func change(ctx context.Context, e kv.Engine, cost kv.Cost, write func(txn) error) error {
	return e.Update(ctx, cost, func(t kv.Txn) error { return write(txn{t, reader{t}}) })
}

// reader adds the rules' look-ups to a kv.Reader.
type reader struct{ kv.Reader }

// txn adds the rules' steps to a kv.Txn.
type txn struct {
	kv.Txn
	reader
}

// within yields the rows with a prefix, from a key on.
func (r reader) within(t kv.Table, prefix, from string) iter.Seq2[string, []byte] {
	return r.Scan(t, max(prefix, from), store.Behind(prefix))
}

// first returns the first row with a prefix, from a key on. key is "" if there is none.
func (r reader) first(t kv.Table, prefix, from string) (key string, value []byte) {
	for key, value := range r.within(t, prefix, from) {
		return key, value
	}
	return "", nil
}

// page returns the records of a listing whose keys begin with owner.
func (r reader) page(t kv.Table, owner string, opts store.ListOptions, parse func(name string, value []byte) store.Record) (list []store.Record) {
	from := owner + opts.After
	if !opts.Inclusive && opts.After != "" {
		from += "\x00" // the next key
	}
	for key, value := range r.within(t, owner+opts.Prefix, from) {
		if len(list) >= opts.Limit {
			break
		}
		list = append(list, parse(key[len(owner):], value))
	}
	return list
}

func idKey(id uint64) string { return string(binary.BigEndian.AppendUint64(nil, id)) }

// idOf returns the number that a key begins with.
func idOf(key string) uint64 { return binary.BigEndian.Uint64([]byte(key[:8])) }

// checkKey refuses a name that an engine may not take as a key.
func checkKey(what, key string) error {
	if key == "" || len(key) > maxKeyBytes {
		return fmt.Errorf("%w of a %s %.40q: it has %d bytes, give 1 to %d", raw.ErrName, what, key, len(key), maxKeyBytes)
	}
	return nil
}

// Setting implements store.Store.
func (s *Store) Setting(ctx context.Context, name string) ([]byte, store.Version, error) {
	row, err := view(ctx, s.engine, func(r reader) ([]byte, error) { return bytes.Clone(r.Get(kv.Settings, name)), nil })
	if row == nil {
		return nil, 0, err
	}
	return row[8:], store.Version(binary.BigEndian.Uint64(row)), nil
}

// SetSetting implements store.Store.
func (s *Store) SetSetting(ctx context.Context, name string, was store.Version, value []byte) (store.Version, error) {
	if err := checkKey("setting", name); err != nil {
		return 0, err
	}
	value = bytes.Clone(value)
	return update(ctx, s.engine, kv.Cost{Bytes: len(value), Grows: true}, func(t txn) (store.Version, error) {
		if store.Version(kv.Counter(t.Get(kv.Settings, name), 0)) != was {
			return 0, fmt.Errorf("setting %s: %w", name, store.ErrConflict)
		}
		version := t.NextID()
		t.Put(kv.Settings, name, append([]byte(idKey(version)), value...))
		return store.Version(version), nil
	})
}

// Ping implements store.Store. A damaged store fails, because it takes no changes.
func (s *Store) Ping(ctx context.Context) error { return ping(ctx, s.engine) }

func ping(ctx context.Context, e kv.Engine) error {
	if names, ok := e.(loaded); ok { // a server stays ready, or a restore might not reach it
		e = names.Engine
	}
	inner, _ := e.(fenced)
	if local, ok := inner.Engine.(interface{ Stalled() error }); ok {
		if err := local.Stalled(); err != nil {
			return err
		}
	}
	return e.View(ctx, func(kv.Reader) error { return e.Damage() })
}

// Close implements store.Store.
func (s *Store) Close() error { return s.engine.Close() }
