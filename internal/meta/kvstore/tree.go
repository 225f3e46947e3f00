package kvstore

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"strings"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

const (
	rootID   = 1
	kindFile = 0
	kindDir  = 1
	headLen  = 9 // version and kind

	// movesName is a setting of the store itself. Its version is the number of renames.
	movesName = "\x00moves"
)

// pathError is a failure of a path. Most files are looked up before they are created, so the error has to be cheap.
type pathError struct {
	path store.Path
	kind error
}

func (e pathError) Error() string { return string(e.path) + ": " + e.kind.Error() }
func (e pathError) Unwrap() error { return e.kind }

// node is a row of the tree: a file or a directory. The zero value stands for a missing one.
type node struct {
	version store.Version
	dir     bool
	id      uint64 // of a directory
	value   []byte // valid during the transaction
}

func parseNode(b []byte) node {
	if b == nil {
		return node{}
	}
	n := node{version: store.Version(binary.BigEndian.Uint64(b)), dir: b[8] == kindDir, value: b[headLen:]}
	if n.dir {
		n.id, n.value = binary.BigEndian.Uint64(n.value), n.value[8:]
	}
	return n
}

func (n node) exists() bool { return n.version != 0 }

func (n node) bytes() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, headLen+8+len(n.value)), uint64(n.version))
	if n.dir {
		b = binary.BigEndian.AppendUint64(append(b, kindDir), n.id)
	} else {
		b = append(b, kindFile)
	}
	return append(b, n.value...)
}

func (n node) record(name string) store.Record {
	return store.Record{Name: name, Dir: n.dir, Version: n.version, Value: bytes.Clone(n.value)}
}

// nodeKey returns the key of a name in a directory. It holds no path, so a rename moves one row, whatever is below it.
func nodeKey(dir uint64, name string) string {
	var id [8]byte
	binary.BigEndian.PutUint64(id[:], dir)
	return string(id[:]) + name
}

// resolve returns the key of a path, and the node there. It fails if the parent is no directory.
func (r reader) resolve(path store.Path) (key string, n node, err error) {
	for dir, rest := uint64(rootID), string(path[1:]); ; dir = n.id {
		name, below, more := strings.Cut(rest, "/")
		key, rest = nodeKey(dir, name), below
		switch n = parseNode(r.Get(kv.Tree, key)); {
		case !more:
			return key, n, nil
		case !n.exists():
			return "", node{}, pathError{path, store.ErrNoParent}
		case !n.dir:
			return "", node{}, pathError{path, store.ErrNotDirectory}
		}
	}
}

// find is resolve for a node that has to exist.
func (r reader) find(path store.Path) (key string, n node, err error) {
	if key, n, _ = r.resolve(path); !n.exists() {
		return "", n, pathError{path, store.ErrNotFound}
	}
	return key, n, nil
}

// target is resolve for a path that is written to, and has to have a version. The paths of S3 buckets are taken.
func (r reader) target(path store.Path, was store.Version) (key string, n node, err error) {
	if bucket := store.BucketPlace(path); bucket != "" && r.Get(kv.Buckets, bucket) != nil {
		return "", n, pathError{path, store.ErrInBucket}
	}
	if key, n, err = r.resolve(path); err == nil && n.version != was {
		err = pathError{path, store.ErrConflict}
	}
	return key, n, err
}

// Find implements store.Store.
func (s *Store) Find(ctx context.Context, path store.Path) (store.Record, error) {
	return view(ctx, s.names, func(r reader) (store.Record, error) {
		r.prefetch(func(guess reader) { _, _, _ = guess.resolve(path) })
		key, n, err := r.find(path)
		if err != nil {
			return store.Record{}, err
		}
		return n.record(key[8:]), nil
	})
}

// List implements store.Store.
func (s *Store) List(ctx context.Context, path store.Path, opts store.ListOptions) ([]store.Record, error) {
	return view(ctx, s.names, func(r reader) (_ []store.Record, err error) {
		dir := node{dir: true, id: rootID}
		if path != "/" {
			if _, dir, err = r.find(path); err != nil {
				return nil, err
			}
		}
		if !dir.dir {
			return nil, pathError{path, store.ErrNotDirectory}
		}
		return r.page(kv.Tree, idKey(dir.id), opts, func(name string, value []byte) store.Record { return parseNode(value).record(name) }), nil
	})
}

// Put implements store.Store.
func (s *Store) Put(ctx context.Context, path store.Path, was store.Version, record store.Record, effects store.Effects) (store.Version, error) {
	record.Value, effects = bytes.Clone(record.Value), own(effects)
	cost := kv.Cost{Bytes: len(record.Value) + len(path) + dropBytes*len(effects.Drops), Grows: true, Plan: planPaths(effects, path)}
	return update(ctx, s.names, cost, func(t txn) (store.Version, error) {
		key, old, err := t.target(path, was)
		if err != nil {
			return 0, err
		}
		if old.exists() && old.dir != record.Dir {
			return 0, pathError{path, store.ErrIsDirectory}
		}
		n := node{version: store.Version(t.NextID()), dir: record.Dir, id: old.id, value: record.Value}
		if !old.exists() {
			n.id = uint64(n.version)
		}
		t.Put(kv.Tree, key, n.bytes())
		return n.version, t.apply(effects)
	})
}

// Remove implements store.Store.
func (s *Store) Remove(ctx context.Context, path store.Path, was store.Version, effects store.Effects) error {
	effects = own(effects)
	return change(ctx, s.names, kv.Cost{Bytes: dropBytes * (1 + len(effects.Drops)), Plan: planPaths(effects, path)}, func(t txn) error {
		key, n, err := t.find(path)
		switch {
		case err != nil:
			return err
		case n.version != was:
			return pathError{path, store.ErrConflict}
		case n.dir:
			if child, _ := t.first(kv.Tree, idKey(n.id), ""); child != "" {
				return pathError{path, store.ErrNotEmpty}
			}
		}
		t.Delete(kv.Tree, key)
		return t.apply(effects)
	})
}

// RemoveTree implements store.Store.
func (s *Store) RemoveTree(ctx context.Context, path store.Path, was store.Version) error {
	return change(ctx, s.names, kv.Cost{Bytes: rowBytes}, func(t txn) error {
		key, n, err := t.find(path)
		switch {
		case err != nil:
			return err
		case !n.dir:
			return pathError{path, store.ErrNotDirectory}
		case n.version != was:
			return pathError{path, store.ErrConflict}
		}
		t.Put(kv.RemovedDirs, idKey(n.id), nil)
		t.Delete(kv.Tree, key)
		return nil
	})
}

// Rename implements store.Store.
func (s *Store) Rename(ctx context.Context, from store.Path, was store.Version, to store.Path, target store.Version, value []byte,
	effects store.Effects) (store.Version, error) {
	value, effects = bytes.Clone(value), own(effects)
	cost := kv.Cost{Bytes: len(value) + len(to) + rowBytes + dropBytes*len(effects.Drops), Grows: true, Plan: planPaths(effects, from, to)}
	return update(ctx, s.names, cost, func(t txn) (store.Version, error) {
		oldKey, n, err := t.find(from)
		switch {
		case err != nil:
			return 0, err
		case n.version != was:
			return 0, pathError{from, store.ErrConflict}
		case n.dir && (to == from || strings.HasPrefix(string(to), string(from)+"/")):
			return 0, fmt.Errorf("%s to %s: %w", from, to, store.ErrIntoItself)
		}
		newKey, replaced, err := t.target(to, target)
		if err != nil {
			return 0, err
		}
		if replaced.exists() && (replaced.dir || n.dir) {
			return 0, pathError{to, store.ErrIsDirectory}
		}
		if n.version = store.Version(t.NextID()); value != nil {
			n.value = value
		}
		t.Add(kv.Settings, movesName, 1)
		t.Delete(kv.Tree, oldKey)
		t.Put(kv.Tree, newKey, n.bytes())
		return n.version, t.apply(effects)
	})
}

// Moves implements store.Store.
func (s *Store) Moves(ctx context.Context) (uint64, error) {
	_, n, err := s.Setting(ctx, movesName)
	return uint64(n), err
}
