package kvstore

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// buckets implements store.Buckets.
type buckets struct {
	engine kv.Engine
	opts   *store.Options
}

// Buckets implements store.Store.
func (s *Store) Buckets() (store.Buckets, error) { return buckets{s.names, &s.opts}, nil }

// Ping is Store.Ping for the S3 gateway.
func (s buckets) Ping(ctx context.Context) error { return ping(ctx, s.engine) }

// bucket is a row of kv.Buckets. The keys of the bucket's rows begin with its id.
type bucket struct {
	version store.Version
	id      uint64
	value   []byte
}

func parseBucket(b []byte) bucket {
	return bucket{version: store.Version(binary.BigEndian.Uint64(b)), id: binary.BigEndian.Uint64(b[8:]), value: b[16:]}
}

func (b bucket) bytes() []byte {
	return append([]byte(idKey(uint64(b.version))+idKey(b.id)), b.value...)
}

func (b bucket) record(name string) store.Record {
	return store.Record{Name: name, Version: b.version, Value: bytes.Clone(b.value)}
}

// key returns the key of a row in a set, from the text of its name.
func (b bucket) key(set store.Set, text string) string {
	var prefix [9]byte
	binary.BigEndian.PutUint64(prefix[:], b.id)
	prefix[8] = byte(set)
	return string(prefix[:]) + text
}

// bucket returns a bucket, or store.ErrNoBucket.
func (r reader) bucket(name string) (bucket, error) {
	b := r.Get(kv.Buckets, name)
	if b == nil {
		return bucket{}, fmt.Errorf("%s: %w", name, store.ErrNoBucket)
	}
	return parseBucket(b), nil
}

func (s buckets) Bucket(ctx context.Context, name string) (store.Record, error) {
	return view(ctx, s.engine, func(r reader) (store.Record, error) {
		b, err := r.bucket(name)
		return b.record(name), err
	})
}

func (s buckets) Buckets(ctx context.Context, opts store.ListOptions) ([]store.Record, error) {
	return view(ctx, s.engine, func(r reader) ([]store.Record, error) {
		return r.page(kv.Buckets, "", opts, func(name string, value []byte) store.Record { return parseBucket(value).record(name) }), nil
	})
}

func (s buckets) PutBucket(ctx context.Context, name string, was store.Version, value []byte) (store.Version, error) {
	if err := checkKey("bucket", name); err != nil {
		return 0, err
	}
	// A store is opened without Size while older releases can still open its file.
	if s.opts.Size == nil && s.opts.IsExtended != nil && s.opts.IsExtended(value) {
		return 0, fmt.Errorf("%w, because filer.db still has the format of an older release: the log of the last start says why", store.ErrNotExtended)
	}
	value = bytes.Clone(value)
	return update(ctx, s.engine, kv.Cost{Bytes: len(value) + rowBytes, Grows: true}, func(t txn) (store.Version, error) {
		b, missing := t.bucket(name)
		if missing != nil {
			if err := t.checkPlace(name, was); err != nil {
				return 0, err
			}
		} else if b.version != was {
			return 0, fmt.Errorf("%s: %w", name, store.ErrConflict)
		}
		b.version, b.value = store.Version(t.NextID()), value
		if missing != nil {
			if b.id = uint64(b.version); s.opts.Size != nil {
				t.Add(kv.Settings, b.usageKey(), counts{}.list()...)
			}
		}
		t.Put(kv.Buckets, name, b.bytes())
		return b.version, nil
	})
}

// checkPlace checks that the tree has nothing at the path of a new bucket, or the directory that the bucket is to take over.
func (r reader) checkPlace(name string, was store.Version) error {
	switch _, there, _ := r.resolve(store.BucketsDir + "/" + store.Path(name)); {
	case was == store.OverDir && !there.dir:
		return fmt.Errorf("%s: %w", name, store.ErrNotDirectory)
	case was == 0 && there.exists():
		return fmt.Errorf("%s: %w", name, store.ErrInTree)
	case was != 0 && was != store.OverDir:
		return fmt.Errorf("%s: %w", name, store.ErrConflict)
	}
	return nil
}

func (s buckets) RemoveBucket(ctx context.Context, name string, was store.Version) error {
	return change(ctx, s.engine, kv.Cost{Bytes: rowBytes}, func(t txn) error {
		b, err := t.bucket(name)
		if err != nil {
			return err
		}
		if b.version != was {
			return fmt.Errorf("%s: %w", name, store.ErrConflict)
		}
		for _, set := range []store.Set{store.Objects, store.History} {
			if key, _ := t.first(kv.Rows, b.key(set, ""), ""); key != "" {
				return fmt.Errorf("%s: %w", name, store.ErrBucketNotEmpty)
			}
		}
		t.Delete(kv.Buckets, name)
		t.Delete(kv.Settings, b.usageKey())
		t.detach(idKey(b.id), idKey(b.id+1))
		return nil
	})
}
