package boltkv

import (
	"cmp"
	"context"
	"errors"
	"iter"

	boltErrors "go.etcd.io/bbolt/errors"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// reader implements kv.Reader. It sees the generations up to a position, newest first, and then the file.
type reader struct {
	layers   [3]*generation // nil where there is none
	position uint64
	floors   *floors
	snap     *snapshot
	err      error // the first failed read
}

// View implements kv.Engine. A view does not block updates.
func (e *Engine) View(ctx context.Context, read func(kv.Reader) error) error {
	_, err := e.view(ctx, read)
	return err
}

// Snapshot implements kv.Local.
func (e *Engine) Snapshot(ctx context.Context, visit func(kv.Write) error) (kv.Point, error) {
	return e.view(ctx, func(r kv.Reader) error { return kv.Visit(ctx, r, visit) })
}

func (e *Engine) view(ctx context.Context, read func(kv.Reader) error) (kv.Point, error) {
	if err := e.admitCall(ctx); err != nil {
		return kv.Point{}, err
	}
	// The lock keeps the file from getting ahead of the position before the snapshot is taken.
	e.mu.RLock()
	now := e.state
	snap, err := now.db.borrow()
	e.mu.RUnlock()
	if err != nil {
		return kv.Point{}, closedOr(err)
	}
	defer now.db.giveBack(snap)
	r := &reader{layers: [3]*generation{now.active, now.frozen}, position: now.Position, floors: now.floors, snap: snap}
	err = e.suspicion.guard(snap, func() error { return read(r) })
	return now.Point, now.db.note(cmp.Or(r.err, err))
}

// closedOr returns store.ErrClosed if err says that the file is closed, and otherwise err.
func closedOr(err error) error {
	if errors.Is(err, boltErrors.ErrDatabaseNotOpen) {
		return store.ErrClosed
	}
	return err
}

func (r *reader) Get(t kv.Table, key string) (value []byte) {
	if r.err != nil {
		return nil
	}
	for _, g := range r.layers {
		if value, ok := g.get(t, key, r.position); ok {
			return value
		}
	}
	value, r.err = r.snap.get(t, key)
	return value
}

func (r *reader) Scan(t kv.Table, from, to string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		if r.err != nil {
			return
		}
		from := max(from, r.floors[t])
		var changes merge
		for i, g := range r.layers {
			changes[i].start(g, t, from, r.position)
		}
		file := r.snap.take(t)
		defer r.snap.put(file)
		for file.seek(from); ; {
			if r.err = cmp.Or(r.err, file.err); r.err != nil {
				return
			}
			key, value := changes.peek()
			inFile := file.key != nil && (key == "" || string(file.key) <= key)
			if inFile && string(file.key) != key {
				if key = string(file.key); to == "" || key < to {
					value = file.value()
				}
			}
			if key == "" || to != "" && key >= to || value != nil && !yield(key, value) {
				return
			}
			if changes.skip(key); inFile {
				file.next()
			}
		}
	}
}
