package kvstore

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// row is a value of kv.Rows. The zero value stands for a missing row.
type row struct {
	version store.Version
	body    string // the key of the body, "" if there is none
	head    []byte
}

// Where the body of a row is.
const (
	bodyNone   = 0
	bodyByName = 1 // under the row's own key; format 3 of filer.db wrote this
	bodyByID   = 2 // under a number that the row holds
)

func (r row) bytes() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, headLen+8+len(r.head)), uint64(r.version))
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

func parseRow(key string, b []byte) row {
	if b == nil {
		return row{}
	}
	r := row{version: store.Version(binary.BigEndian.Uint64(b)), head: b[headLen:]}
	switch b[8] {
	case bodyByName:
		r.body = key
	case bodyByID:
		r.body, r.head = string(r.head[:8]), r.head[8:]
	}
	return r
}

// body returns the body of a row, or nil if the row has none.
func (r reader) body(of row) ([]byte, error) {
	if of.body == "" {
		return nil, nil
	}
	body := r.Get(kv.Bodies, of.body)
	if body == nil {
		return nil, fmt.Errorf("%w: body %.80q of a row is missing", store.ErrDamaged, of.body)
	}
	return body, nil
}

func (s buckets) Row(ctx context.Context, bucket string, set store.Set, name store.Name) (store.Row, error) {
	return view(ctx, s.engine, func(r reader) (store.Row, error) {
		r.prefetch(func(guess reader) {
			if b, err := guess.bucket(bucket); err == nil {
				guess.Get(kv.Rows, b.key(set, name.Text()))
			}
		})
		b, err := r.bucket(bucket)
		if err != nil {
			return store.Row{}, err
		}
		key := b.key(set, name.Text())
		found := parseRow(key, r.Get(kv.Rows, key))
		if found.version == 0 {
			return store.Row{}, pathError{store.Path(name.Key), store.ErrNotFound} // every new key comes here: format nothing
		}
		body, err := r.body(found)
		return store.Row{Name: name, Version: found.version, Head: bytes.Clone(found.head), Body: bytes.Clone(body)}, err
	})
}

func (s buckets) Change(ctx context.Context, bucket string, c store.Change) (store.Version, error) {
	c.Edits, c.Detach, c.Takes, c.Effects = slices.Clone(c.Edits), slices.Clone(c.Detach), slices.Clone(c.Takes), own(c.Effects)
	c.Absent, c.Events = slices.Clone(c.Absent), slices.Clone(c.Events)
	cost := kv.Cost{Bytes: rowBytes * (len(c.Edits) + len(c.Detach) + len(c.Takes) + len(c.Drops)), Plan: planChange(bucket, &c)}
	for i := range c.Edits {
		e := &c.Edits[i]
		cost.Bytes += len(e.Name.Key) + len(e.Head) + len(e.Body)
		cost.Grows = cost.Grows || e.Do == store.Write && !c.Frees
	}
	for _, e := range c.Events {
		cost.Bytes += rowBytes + len(e.Value)
	}
	return update(ctx, s.engine, cost, func(t txn) (store.Version, error) {
		b, err := t.bucket(bucket)
		if err == nil {
			err = t.checkPremises(b, &c)
		}
		if err != nil {
			return 0, err
		}
		version, counts := store.Version(t.NextID()), tally{opts: s.opts}
		for i := range c.Edits {
			old, err := t.edit(b, &c.Edits[i], version)
			if err != nil {
				return 0, err
			}
			counts.edit(old, &c.Edits[i])
		}
		if err := counts.apply(t, b, c.Quota); err != nil {
			return 0, err
		}
		for _, f := range c.Takes {
			key, file, _ := t.resolve(f.Path)
			if !file.exists() || file.dir || file.version != f.Was {
				return 0, pathError{f.Path, store.ErrConflict}
			}
			t.Delete(kv.Tree, key)
		}
		for _, run := range c.Detach {
			to := store.Behind(store.Name{Key: run.Upload}.Text())
			if run.To != "" {
				to = store.Name{Key: run.Upload, ID: run.To}.Text()
			}
			t.detach(b.key(store.Parts, store.Name{Key: run.Upload, ID: run.From}.Text()), b.key(store.Parts, to))
		}
		if err := t.enqueue(c.Events); err != nil {
			return 0, err
		}
		return version, t.apply(c.Effects)
	})
}

// checkPremises checks the conditions of a change that are not about one row.
func (r reader) checkPremises(b bucket, c *store.Change) error {
	if c.Bucket != 0 && c.Bucket != b.version {
		return fmt.Errorf("the bucket's settings: %w", store.ErrConflict)
	}
	for _, key := range c.Absent {
		text := store.Name{Key: key}.Text()
		if older, _ := r.first(kv.Rows, b.key(store.History, text), ""); older != "" || r.Get(kv.Rows, b.key(store.Objects, text)) != nil {
			return fmt.Errorf("%q: %w", key, store.ErrConflict)
		}
	}
	return nil
}

// edit changes a row that has the expected version, and returns the row as it was.
func (t txn) edit(b bucket, e *store.Edit, version store.Version) (old row, err error) {
	key := b.key(e.Set, e.Name.Text())
	switch old = parseRow(key, t.Get(kv.Rows, key)); {
	case e.Do == store.Mark || e.Do == store.Unmark:
		t.mark(key, old, e, version)
		return old, nil
	case e.Was == store.Any && old.version == 0:
		return old, fmt.Errorf("%q: %w", e.Name.Key, store.ErrNotFound)
	case e.Was != store.Any && e.Was != old.version:
		return old, fmt.Errorf("%q: %w", e.Name.Key, store.ErrConflict)
	case e.Do == store.Check:
		return old, nil
	case e.Do == store.Touch:
		t.Put(kv.Rows, key, row{version: version, body: old.body, head: old.head}.bytes())
		return old, nil
	case old.body != "":
		t.Delete(kv.Bodies, old.body)
	}
	if e.Do != store.Write {
		t.Delete(kv.Rows, key)
		return old, nil
	}
	next := row{version: version, head: e.Head}
	if e.Body != nil {
		// Numbered bodies fill one page after the other, wherever their rows are.
		next.body = idKey(t.NextID())
		t.Put(kv.Bodies, next.body, e.Body)
	}
	t.Put(kv.Rows, key, next.bytes())
	return old, nil
}

// mark carries out store.Mark and store.Unmark.
func (t txn) mark(key string, old row, e *store.Edit, version store.Version) {
	join := func(since, rest []byte) []byte {
		return slices.Concat(since[:min(len(since), store.MarkBytes)], rest[min(len(rest), store.MarkBytes):])
	}
	switch {
	case e.Do == store.Mark && len(old.head) < store.MarkBytes:
		t.Put(kv.Rows, key, row{version: version, head: e.Head}.bytes())
	case e.Do == store.Mark:
		t.Put(kv.Rows, key, row{version: version, head: join(old.head, e.Head)}.bytes())
	case old.version == 0:
	case old.version == e.Was:
		t.Delete(kv.Rows, key)
	default:
		t.Put(kv.Rows, key, row{version: version, head: join(e.Head, old.head)}.bytes())
	}
}
