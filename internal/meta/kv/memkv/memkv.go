// Package memkv is a kv.Engine in memory, for tests. Transactions run one at a time, and the engine can be told to fail.
package memkv

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"sync"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// Engine is a kv.Engine in memory.
type Engine struct {
	feed *kv.Feed

	mu      sync.RWMutex
	tables  tables
	point   kv.Point
	failure error
}

var _ kv.Local = (*Engine)(nil)

// New returns an empty engine.
func New() *Engine { return &Engine{feed: kv.NewFeed(0), point: kv.Point{LastID: 1}} }

// Fail makes every transaction fail with err. Fail(nil) ends that.
func (e *Engine) Fail(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failure = err
}

// View implements kv.Engine.
func (e *Engine) View(ctx context.Context, read func(kv.Reader) error) error {
	e.mu.RLock()
	defer e.mu.RUnlock()
	if err := cmp.Or(ctx.Err(), e.failure); err != nil {
		return err
	}
	return read(&e.tables)
}

// Update implements kv.Engine.
func (e *Engine) Update(ctx context.Context, _ kv.Cost, write func(kv.Txn) error) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := cmp.Or(ctx.Err(), e.failure); err != nil {
		return err
	}
	t := &txn{tables: &e.tables, lastID: &e.point.LastID, before: map[place][]byte{}}
	if err := write(t); err != nil {
		for at, value := range t.before {
			t.set(at, value)
		}
		return err
	}
	if len(t.before) > 0 {
		e.point.Position++
		e.feed.Append(kv.Commit{Point: e.point, Writes: t.writes()})
	}
	return nil
}

// Snapshot implements kv.Local.
func (e *Engine) Snapshot(ctx context.Context, visit func(kv.Write) error) (point kv.Point, err error) {
	var copied tables
	err = e.View(ctx, func(kv.Reader) error {
		for i, rows := range e.tables {
			copied[i] = slices.Clone(rows)
		}
		point = e.point
		return nil
	})
	if err != nil {
		return point, err
	}
	return point, kv.Visit(ctx, &copied, visit)
}

// Latest implements kv.Local.
func (e *Engine) Latest() kv.Point {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.point
}

// Changes implements kv.Local.
func (e *Engine) Changes(ctx context.Context, after uint64) ([]kv.Commit, error) {
	return e.feed.Changes(ctx, after)
}

// Damage implements kv.Engine. Memory has no checksums.
func (e *Engine) Damage() error { return nil }

// Close implements kv.Engine.
func (e *Engine) Close() error {
	e.Fail(store.ErrClosed)
	e.feed.Close()
	return nil
}

type row struct {
	key   string
	value []byte
}

type place struct {
	table kv.Table
	key   string
}

// tables holds the sorted rows of each table.
type tables [kv.Tables][]row

func (ts *tables) search(t kv.Table, key string) (int, bool) {
	return slices.BinarySearchFunc(ts[t], key, func(r row, key string) int { return cmp.Compare(r.key, key) })
}

func (ts *tables) Get(t kv.Table, key string) []byte {
	if i, found := ts.search(t, key); found {
		return ts[t][i].value
	}
	return nil
}

func (ts *tables) Scan(t kv.Table, from, to string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		first, _ := ts.search(t, from)
		for _, r := range ts[t][first:] {
			if to != "" && r.key >= to || !yield(r.key, r.value) {
				return
			}
		}
	}
}

// set writes a row, or deletes it if value is nil.
func (ts *tables) set(at place, value []byte) {
	switch i, found := ts.search(at.table, at.key); {
	case found && value == nil:
		ts[at.table] = slices.Delete(ts[at.table], i, i+1)
	case found:
		ts[at.table][i].value = value
	case value != nil:
		ts[at.table] = slices.Insert(ts[at.table], i, row{at.key, value})
	}
}

// txn changes the tables in place, and remembers how to undo that.
type txn struct {
	*tables
	lastID *uint64
	before map[place][]byte
}

func (t *txn) write(at place, value []byte) {
	if _, again := t.before[at]; !again {
		t.before[at] = t.Get(at.table, at.key)
	}
	t.set(at, value)
}

func (t *txn) Put(table kv.Table, key string, value []byte) {
	t.write(place{table, key}, append([]byte{}, value...))
}

func (t *txn) Delete(table kv.Table, key string) { t.write(place{table, key}, nil) }

func (t *txn) Add(table kv.Table, key string, deltas ...int64) {
	t.write(place{table, key}, kv.Sum(t.Get(table, key), deltas))
}

func (t *txn) SkipIDs(last uint64) { *t.lastID = max(*t.lastID, last) }

func (t *txn) NextID() uint64 {
	*t.lastID++
	return *t.lastID
}

func (t *txn) writes() (list []kv.Write) {
	byPlace := func(a, b place) int { return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.key, b.key)) }
	for _, at := range slices.SortedFunc(maps.Keys(t.before), byPlace) {
		list = append(list, kv.Write{Table: at.table, Key: at.key, Value: t.Get(at.table, at.key)})
	}
	return list
}
