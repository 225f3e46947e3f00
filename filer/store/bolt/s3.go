package bolt

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"
	boltErrors "go.etcd.io/bbolt/errors"

	"weed/filer/store"
)

// s3 is the store's S3 buckets. Those have an id as directories have, and their rows are behind it.
type s3 struct{ *Store }

// Buckets implements store.Store.
func (s *Store) Buckets() (store.Buckets, error) { return s3{s}, nil }

// protect marks the file with the format that has S3 buckets, before the first one is made. Programs that know nothing of
// them refuse it then: they would take the chunks for leaked.
func (s s3) protect() error {
	s.raising.Lock()
	defer s.raising.Unlock()
	if s.raised {
		return nil
	}
	if err := s.db.knownDamage(); err != nil {
		return err
	}
	err := s.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(metaBucket).Put(formatKey, key64(formatS3)) })
	switch {
	case errors.Is(err, boltErrors.ErrDatabaseNotOpen):
		return store.ErrClosed
	case err != nil:
		return fmt.Errorf("%w: raise the format of %s: %w", store.ErrUnavailable, s.db.Path(), err)
	}
	s.raised = true
	return nil
}

// s3Bucket is a value of s3Buckets.
type s3Bucket struct {
	version, id uint64
	value       []byte
}

func (b s3Bucket) bytes() []byte {
	head := binary.BigEndian.AppendUint64(make([]byte, 0, 16+len(b.value)), b.version)
	return append(binary.BigEndian.AppendUint64(head, b.id), b.value...)
}

func parseS3Bucket(b []byte) s3Bucket {
	return s3Bucket{version: binary.BigEndian.Uint64(b), id: binary.BigEndian.Uint64(b[8:]), value: b[16:]}
}

func (b s3Bucket) record(name string) store.Record {
	return store.Record{Name: name, Version: store.Version(b.version), Value: bytes.Clone(b.value)}
}

// bucket returns a bucket. Errors: store.ErrNoBucket.
func (r *reader) bucket(name string) (s3Bucket, error) {
	b := r.get(s3Buckets, []byte(name))
	if b == nil {
		return s3Bucket{}, fmt.Errorf("%s: %w", name, store.ErrNoBucket)
	}
	return parseS3Bucket(b), nil
}

// setKey is what the keys of a set's rows begin with.
func (b s3Bucket) setKey(set store.Set) string { return string(append(key64(b.id), byte(set))) }

// s3Row is a value of s3Rows.
type s3Row struct {
	version uint64
	body    string // key of the body, "" if there is none
	head    []byte
}

// Where the body of a row is.
const (
	bodyNone   = 0
	bodyByName = 1 // under the row's own key: as format 3 has it
	bodyByID   = 2 // under a number of its own, which is in the row
)

func (r s3Row) bytes() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, headLen+8+len(r.head)), r.version)
	switch len(r.body) {
	case 0:
		b = append(b, bodyNone)
	case 8:
		b = append(append(b, bodyByID), r.body...)
	default:
		b = append(b, bodyByName)
	}
	return append(b, r.head...)
}

func parseS3Row[K string | []byte](key K, b []byte) s3Row {
	r := s3Row{version: binary.BigEndian.Uint64(b), head: b[headLen:]}
	switch b[8] {
	case bodyByName:
		r.body = string(key)
	case bodyByID:
		r.body, r.head = string(r.head[:8]), r.head[8:]
	}
	return r
}

// Bucket implements store.Buckets.
func (s s3) Bucket(ctx context.Context, name string) (rec store.Record, err error) {
	err = s.view(ctx, func(r *reader) error {
		b, err := r.bucket(name)
		if err == nil {
			rec = b.record(name)
		}
		return err
	})
	return rec, err
}

// Buckets implements store.Buckets.
func (s s3) Buckets(ctx context.Context, opts store.ListOptions) (list []store.Record, err error) {
	from := opts.After
	if !opts.Inclusive && from != "" {
		from += "\x00"
	}
	err = s.view(ctx, func(r *reader) error {
		for c := r.page(s3Buckets, opts.Prefix, max(from, opts.Prefix), opts.Limit); len(list) < opts.Limit; {
			k, v, ok := c.next()
			if !ok {
				break
			}
			list = append(list, parseS3Bucket(v).record(k))
		}
		return nil
	})
	return list, err
}

// PutBucket implements store.Buckets.
func (s s3) PutBucket(ctx context.Context, name string, was store.Version, value []byte) (version store.Version, err error) {
	if err := checkKey("bucket", name); err != nil {
		return 0, err
	}
	if err := s.protect(); err != nil {
		return 0, err
	}
	value = bytes.Clone(value)
	var made uint64 // written by the committer, which may outlive this call
	err = s.add(ctx, len(value)+64, func(t *txn) error {
		var b s3Bucket
		if old := t.get(s3Buckets, []byte(name)); old != nil {
			b = parseS3Bucket(old)
		} else if err := t.checkPlace(name, was); err != nil {
			return err
		}
		if b.version != uint64(was) && (b.version != 0 || was != store.OverDir) {
			return fmt.Errorf("%s: %w", name, store.ErrConflict)
		}
		b.version, b.value = t.next(), value
		if b.id == 0 {
			b.id = b.version
		}
		t.put(s3Buckets, name, b.bytes())
		made = b.version
		return nil
	})
	if err != nil {
		return 0, err
	}
	return store.Version(made), nil
}

// checkPlace says whether the tree leaves a new bucket its place, or has the directory there that it is to be over.
func (t *txn) checkPlace(bucket string, was store.Version) error {
	there, _, ok := t.look(store.BucketsDir + "/" + store.Path(bucket))
	switch {
	case was == store.OverDir && (!ok || !there.dir):
		return fmt.Errorf("%s: %w", bucket, store.ErrNotDirectory)
	case was == 0 && ok:
		return fmt.Errorf("%s: %w", bucket, store.ErrInTree)
	}
	return nil
}

// RemoveBucket implements store.Buckets.
func (s s3) RemoveBucket(ctx context.Context, name string, was store.Version) error {
	return s.change(ctx, 64, func(t *txn) error {
		b, err := t.bucket(name)
		if err != nil {
			return err
		}
		if b.version != uint64(was) {
			return fmt.Errorf("%s: %w", name, store.ErrConflict)
		}
		for _, set := range []store.Set{store.Objects, store.History} {
			prefix := b.setKey(set)
			if _, _, ok := t.seek(s3Rows, prefix, prefix).next(); ok {
				return fmt.Errorf("%s: %w", name, store.ErrBucketNotEmpty)
			}
		}
		t.delete(s3Buckets, name)
		t.detach(string(key64(b.id)), string(key64(b.id+1)))
		return nil
	})
}

// Row implements store.Buckets.
func (s s3) Row(ctx context.Context, bucket string, set store.Set, name store.Name) (row store.Row, err error) {
	err = s.view(ctx, func(r *reader) error {
		b, err := r.bucket(bucket)
		if err != nil {
			return err
		}
		key := []byte(b.setKey(set) + name.Text())
		v := r.get(s3Rows, key)
		if v == nil {
			return pathError{store.Path(name.Key), store.ErrNotFound} // every new key comes here: format nothing
		}
		found := parseS3Row(key, v)
		row = store.Row{Name: name, Version: store.Version(found.version), Head: bytes.Clone(found.head)}
		if found.body != "" {
			row.Body = bytes.Clone(r.body(found.body))
		}
		return nil
	})
	return row, err
}

// Change implements store.Buckets.
func (s s3) Change(ctx context.Context, bucket string, c store.Change) (store.Version, error) {
	c.Edits, c.Detach, c.Takes, c.Effects = slices.Clone(c.Edits), slices.Clone(c.Detach), slices.Clone(c.Takes), own(c.Effects)
	size := 64 * (len(c.Edits) + len(c.Detach) + len(c.Takes) + len(c.Drops))
	adds := false
	for i := range c.Edits {
		e := &c.Edits[i]
		size += len(e.Name.Key) + len(e.Head) + len(e.Body)
		adds = adds || e.Do == store.Write
	}
	var version uint64 // written by the committer, which may outlive this call
	err := s.submit(ctx, size, adds, func(t *txn) error {
		b, err := t.bucket(bucket)
		if err != nil {
			return err
		}
		old := make([]s3Row, len(c.Edits))
		for i := range c.Edits {
			if old[i], err = t.checkEdit(b, &c.Edits[i]); err != nil {
				return err
			}
		}
		taken := make([]string, len(c.Takes))
		for i, f := range c.Takes {
			file, key, ok := t.look(f.Path)
			if !ok || file.dir || file.version != uint64(f.Was) {
				return pathError{f.Path, store.ErrConflict}
			}
			taken[i] = key
		}
		if err := t.effect(c.Effects); err != nil {
			return err
		}
		version = t.next()
		for _, key := range taken {
			t.delete(treeBucket, key)
		}
		for i := range c.Edits {
			t.edit(b, &c.Edits[i], old[i], version)
		}
		for _, run := range c.Detach {
			parts, to := b.setKey(store.Parts), store.Behind(store.Name{Key: run.Upload}.Text())
			if run.To != "" {
				to = store.Name{Key: run.Upload, ID: run.To}.Text()
			}
			t.detach(parts+store.Name{Key: run.Upload, ID: run.From}.Text(), parts+to)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return store.Version(version), nil
}

// checkEdit returns the row that an edit is about, if it has the version that it has to have.
func (t *txn) checkEdit(b s3Bucket, e *store.Edit) (old s3Row, err error) {
	key := []byte(b.setKey(e.Set) + e.Name.Text())
	v := t.get(s3Rows, key)
	if v != nil {
		old = parseS3Row(key, v)
	}
	switch {
	case e.Was == store.Any && v == nil:
		return old, fmt.Errorf("%q: %w", e.Name.Key, store.ErrNotFound)
	case e.Was != store.Any && uint64(e.Was) != old.version:
		return old, fmt.Errorf("%q: %w", e.Name.Key, store.ErrConflict)
	}
	return old, nil
}

// edit carries an edit out that was checked.
func (t *txn) edit(b s3Bucket, e *store.Edit, old s3Row, version uint64) {
	key := b.setKey(e.Set) + e.Name.Text()
	if e.Do == store.Touch {
		old.version = version
		t.put(s3Rows, key, old.bytes())
		return
	}
	if old.body != "" {
		t.delete(s3Bodies, old.body)
	}
	if e.Do != store.Write {
		t.delete(s3Rows, key)
		return
	}
	row := s3Row{version: version, head: e.Head}
	if e.Body != nil {
		// In the order in which they are written, bodies fill one page after the other, wherever their rows are.
		row.body = string(key64(t.next()))
		t.put(s3Bodies, row.body, e.Body)
	}
	t.put(s3Rows, key, row.bytes())
}
