package kvstore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

const (
	// Estimates for kv.Cost.
	dropBytes = 32
	rowBytes  = 64
	// sweepFIDs is about how many chunks of objects one sweep turns into drops.
	sweepFIDs = 16 << 10
)

func (t txn) addDrop(fid string) { t.Put(kv.Drops, idKey(t.NextID()), []byte(fid)) }

func (t txn) addDrops(fids []string) {
	for _, fid := range fids {
		t.addDrop(fid)
	}
}

func dropID(number uint64) string { return fmt.Sprintf("%016x", number) }

// Drops implements store.Store. A damaged store lists none: it will be replaced by a backup, which may refer to these chunks.
func (s *Store) Drops(ctx context.Context, after string, limit int) (_ []store.Drop, err error) {
	var last uint64
	if after != "" {
		if last, err = strconv.ParseUint(after, 16, 64); err != nil {
			return nil, fmt.Errorf("%q is not the ID of a pending deletion", after)
		}
	}
	return view(ctx, s.engine, func(r reader) (list []store.Drop, _ error) {
		for key, fid := range r.Scan(kv.Drops, idKey(last+1), "") {
			if len(list) >= limit {
				break
			}
			list = append(list, store.Drop{ID: dropID(idOf(key)), FID: string(fid)})
		}
		return list, s.engine.Damage()
	})
}

// AddDrops implements store.Store.
func (s *Store) AddDrops(ctx context.Context, fids []string) error {
	fids = slices.Clone(fids)
	return change(ctx, s.engine, kv.Cost{Bytes: dropBytes * len(fids)}, func(t txn) error {
		t.addDrops(fids)
		return nil
	})
}

// Dropped implements store.Store.
func (s *Store) Dropped(ctx context.Context, drops []store.Drop) error {
	drops = slices.Clone(drops)
	return change(ctx, s.engine, kv.Cost{Bytes: dropBytes * len(drops)}, func(t txn) error {
		for _, d := range drops {
			if id, err := strconv.ParseUint(d.ID, 16, 64); err == nil { // no drop has any other ID
				t.Delete(kv.Drops, idKey(id))
			}
		}
		return nil
	})
}

// detach queues the rows of buckets with from <= key < to for sweeping.
func (t txn) detach(from, to string) { t.Put(kv.RemovedRows, idKey(t.NextID()), encodeRange(from, to)) }

func encodeRange(from, to string) []byte {
	return append(append(binary.BigEndian.AppendUint16(nil, uint16(len(from))), from...), to...)
}

func decodeRange(b []byte) (from, to string) {
	end := 2 + int(binary.BigEndian.Uint16(b))
	return string(b[2:end]), string(b[end:])
}

// sweep is one transaction that deletes rows of removed directories and buckets. It deletes rows that it can't read, too:
// otherwise one such row would block the queue for ever.
type sweep struct {
	store.Swept
	txn    txn
	fidsOf func(value []byte) ([]string, error)
	limit  int
	fids   []string // of the deleted rows
	unread error
}

// Sweep implements store.Store.
func (s *Store) Sweep(ctx context.Context, limit int) (store.Swept, error) {
	done, err := update(ctx, s.engine, kv.Cost{Bytes: rowBytes * limit}, func(t txn) (*sweep, error) {
		w := &sweep{txn: t, fidsOf: s.opts.FIDs, limit: limit}
		dirs, _ := w.queue(kv.RemovedDirs, w.directory)
		ranges, err := w.queue(kv.RemovedRows, w.rows)
		w.More = dirs || ranges
		t.addDrops(w.fids)
		return w, err
	})
	if err != nil {
		return store.Swept{}, err
	}
	return done.Swept, done.unread
}

func (w *sweep) isFull() bool { return w.Records >= w.limit || len(w.fids) >= sweepFIDs }

// queue works on the jobs of a queue until the sweep is full, and reports whether any are left. step returns the job's new value,
// or nil if the job is done. The value records the progress, so no sweep passes over rows that an earlier one has deleted.
func (w *sweep) queue(jobs kv.Table, step func(key string, value []byte) ([]byte, error)) (more bool, err error) {
	for from := ""; ; {
		key, value := w.txn.first(jobs, "", from)
		switch {
		case key == "" && from != "": // a step may have queued a lower key
			from = ""
			continue
		case key == "" || w.isFull():
			return key != "", nil
		}
		if value, err = step(key, value); err != nil {
			return false, err
		}
		if from = key; value == nil {
			w.txn.Delete(jobs, key)
		} else {
			w.txn.Put(jobs, key, value)
		}
	}
}

// collect notes the chunks that a value refers to.
func (w *sweep) collect(key string, value []byte) {
	fids, err := w.fidsOf(value)
	if err != nil {
		w.unread = errors.Join(w.unread, fmt.Errorf("removed row %x: its chunks stay where they are: %w", key, err))
	}
	w.fids = append(w.fids, fids...)
}

// directory sweeps a removed directory from a name on.
func (w *sweep) directory(id string, name []byte) (next []byte, _ error) {
	var keys []string
	for key, value := range w.txn.within(kv.Tree, id, id+string(name)) {
		if w.isFull() {
			next = []byte(key[len(id):])
			break
		}
		if n := parseNode(value); n.dir {
			w.txn.Put(kv.RemovedDirs, idKey(n.id), nil)
		} else {
			w.collect(key, n.value)
		}
		keys = append(keys, key)
		w.Records++
	}
	for _, key := range keys {
		w.txn.Delete(kv.Tree, key)
	}
	return next, nil
}

// rows sweeps a detached range of a bucket's rows.
func (w *sweep) rows(_ string, span []byte) (next []byte, _ error) {
	from, to := decodeRange(span)
	w.txn.prefetchBodies(from, to, w.limit-w.Records)
	var keys []string
	for key, value := range w.txn.Scan(kv.Rows, from, to) {
		if w.isFull() {
			next = encodeRange(key, to)
			break
		}
		row := parseRow(key, value)
		if w.collect(key, row.head); row.body != "" {
			body, err := w.txn.body(row)
			if err != nil {
				return nil, err
			}
			w.collect(key, body)
			w.txn.Delete(kv.Bodies, row.body)
		}
		keys = append(keys, key)
		w.Records++
	}
	for _, key := range keys {
		w.txn.Delete(kv.Rows, key)
	}
	return next, nil
}
