package pgkv

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"weed/internal/meta/kv"
)

// countedTable is the table whose counters are added to in weed_counts. In other tables an addition reads its row.
const countedTable = kv.Settings

// change is what a transaction does to one row: it replaces the value, or else adds to the value.
type change struct {
	value  []byte // nil deletes the row
	deltas []int64
}

func (c change) adds() bool { return c.deltas != nil }

// on returns the value of a row after the change.
func (c change) on(value []byte) []byte {
	if c.adds() {
		return kv.Sum(value, c.deltas)
	}
	return c.value
}

// txn runs the updates of one commit, one after the other. It implements kv.Txn, kv.Prefetcher and kv.Peeker.
type txn struct {
	*snapshot
	reads   *readSet // nil if no other transaction can commit meanwhile
	changes [kv.Tables]map[string]change

	firstID, nextID, endID uint64 // ids from nextID up to endID are reserved
	floor                  uint64 // later commits must have higher ids; 0 for no new limit

	// Of the running update.
	undo    []undo
	invalid error
}

type undo struct {
	rowID
	was     change
	existed bool
}

// apply runs an update. If the update fails, its changes are taken back.
func (t *txn) apply(write func(kv.Txn) error) error {
	t.undo, t.invalid = t.undo[:0], nil
	err := write(t)
	if err = cmp.Or(err, t.invalid); err != nil {
		for _, u := range slices.Backward(t.undo) {
			if delete(t.changes[u.table], u.key); u.existed {
				t.changes[u.table][u.key] = u.was
			}
		}
	}
	return err
}

func (t *txn) hasChanges() bool {
	return slices.ContainsFunc(t.changes[:], func(m map[string]change) bool { return len(m) > 0 })
}

func (t *txn) putsRow() bool {
	for _, changes := range t.changes {
		for _, c := range changes {
			if c.value != nil {
				return true
			}
		}
	}
	return false
}

func (t *txn) Get(table kv.Table, key string) []byte  { return t.get(rowID{table, key}, true) }
func (t *txn) Peek(table kv.Table, key string) []byte { return t.get(rowID{table, key}, false) }

func (t *txn) get(id rowID, exact bool) []byte {
	c, changed := t.changes[id.table][id.key]
	if changed && !c.adds() {
		return c.value
	}
	row := t.row(id)
	if t.note(id, row, exact); changed {
		return c.on(row.sum())
	}
	return row.sum()
}

func (t *txn) note(id rowID, row stored, exact bool) {
	if t.reads != nil && t.err == nil {
		t.err = t.reads.add(id, row, exact)
	}
}

func (t *txn) Scan(table kv.Table, from, to string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		seen := span{table: table, from: from, to: upTo(to)}
		if seen.from >= seen.to {
			return
		}
		t.merge(&seen, func(key string, value []byte) bool {
			if value == nil || yield(key, value) {
				return true
			}
			seen.to = key + "\x00" // later rows make no difference to this update
			return false
		})
		if t.reads != nil {
			t.reads.spans = append(t.reads.spans, seen)
		}
	}
}

// merge visits the stored and the changed rows of a span in order, and counts the stored ones. A deleted row has the value nil.
func (t *txn) merge(s *span, visit func(string, []byte) bool) {
	changes := t.changes[s.table]
	var changed []string
	for key := range changes {
		if key >= s.from && key < s.to {
			changed = append(changed, key)
		}
	}
	slices.Sort(changed)
	visitNew := func(before string) bool {
		for ; len(changed) > 0 && changed[0] < before; changed = changed[1:] {
			if !visit(changed[0], changes[changed[0]].on(nil)) {
				return false
			}
		}
		return true
	}
	for key, row := range t.rows(s.table, s.from, s.to) {
		if !visitNew(key) {
			return
		}
		s.rows++
		t.note(rowID{s.table, key}, row, true)
		value := row.sum()
		if len(changed) > 0 && changed[0] == key {
			value, changed = changes[key].on(value), changed[1:]
		}
		if !visit(key, value) {
			return
		}
	}
	if t.err == nil {
		visitNew(afterAll)
	}
}

func (t *txn) set(table kv.Table, key string, c change) {
	if len(key) > maxKeyBytes {
		t.invalid = fmt.Errorf("key %.40q has %d bytes, and PostgreSQL takes at most %d", key, len(key), maxKeyBytes)
		return
	}
	if t.changes[table] == nil {
		t.changes[table] = map[string]change{}
	}
	was, existed := t.changes[table][key]
	t.undo = append(t.undo, undo{rowID{table, key}, was, existed})
	t.changes[table][key] = c
}

func (t *txn) Put(table kv.Table, key string, value []byte) {
	if value == nil {
		value = []byte{}
	}
	t.set(table, key, change{value: value})
}

func (t *txn) Delete(table kv.Table, key string) { t.set(table, key, change{}) }

func (t *txn) Add(table kv.Table, key string, deltas ...int64) {
	c, changed := t.changes[table][key]
	if table != countedTable || changed && !c.adds() {
		t.Put(table, key, kv.Sum(t.Get(table, key), deltas))
		return
	}
	sums := make([]int64, max(len(c.deltas), len(deltas)))
	copy(sums, c.deltas)
	for i, delta := range deltas {
		sums[i] += delta
	}
	t.set(table, key, change{deltas: sums})
}

// reserveIDs queues the statement that takes a block of ids. It runs after the snapshot is taken, so the ids are higher than those
// of every transaction that the snapshot shows.
func (t *txn) reserveIDs() {
	t.session.query(into(&t.nextID), "SELECT nextval('weed_ids')")
}

// takeBlock starts to use the block that reserveIDs has asked for.
func (t *txn) takeBlock() {
	t.send()
	t.firstID, t.endID = cmp.Or(t.firstID, t.nextID), t.nextID+idBlock
}

func (t *txn) NextID() uint64 {
	if t.nextID == t.endID {
		t.reserveIDs()
		t.takeBlock()
	}
	t.nextID++
	return t.nextID - 1
}

// errMustRunAlone says that a transaction can't be optimistic.
var errMustRunAlone = errors.New("the transaction must run alone")

// skipMargin keeps setval from moving the sequence back, when other processes take blocks between its condition and its effect.
const skipMargin = idBlock << 20

func (t *txn) SkipIDs(last uint64) {
	switch {
	case t.err != nil || last < t.nextID:
		return
	case t.reads != nil:
		t.err = errMustRunAlone
		return
	}
	t.session.exec("SELECT setval('weed_ids', $1) FROM weed_ids WHERE last_value <= $2", last+skipMargin, last)
	t.reserveIDs()
	t.takeBlock()
	t.floor = max(t.floor, last)
}
