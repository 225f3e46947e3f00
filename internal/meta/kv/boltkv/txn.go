package boltkv

import (
	"slices"

	"weed/internal/meta/kv"
)

// txn implements kv.Txn for all transactions of a batch, one after the other. Other readers do not see its writes before they are durable.
type txn struct {
	reader
	changed *generation
	undo    []undo // of the current transaction
	record  []byte // in a Replica: the batch as the group has it
}

// undo is a row as it was in the batch before a write.
type undo struct {
	kv.Write
	written bool // by an earlier write of the batch
}

// floors has for each queue a key below which the queue is empty. Deleted rows stay in memory until they are deleted from the file. Without a floor,
// each read from the start of a queue would have to skip all of them.
type floors [kv.Tables]string

// beyond is above all keys of a queue.
const beyond = "\xff\xff\xff\xff\xff\xff\xff\xff\xff"

func newTxn(now state, lastID uint64, snap *snapshot) *txn {
	g := &generation{Point: kv.Point{Position: now.Position + 1, LastID: lastID}}
	floors := *now.floors
	return &txn{changed: g, reader: reader{layers: [3]*generation{g, now.active, now.frozen}, position: g.Position, floors: &floors, snap: snap}}
}

// run runs one transaction, and rolls its writes back if it fails.
func (t *txn) run(write func(kv.Txn) error) error {
	t.undo = t.undo[:0]
	err := write(t)
	if err != nil {
		for _, u := range slices.Backward(t.undo) {
			if rows := &t.changed.tables[u.Table]; u.written {
				rows.set(u.Key, u.Value, t.position)
			} else {
				rows.remove(u.Key)
			}
		}
	}
	return err
}

func (t *txn) set(table kv.Table, key string, value []byte) {
	old, written := t.changed.tables[table].set(key, value, t.position)
	t.undo = append(t.undo, undo{kv.Write{Table: table, Key: key, Value: old}, written})
}

func (t *txn) Put(table kv.Table, key string, value []byte) {
	if value == nil {
		value = []byte{}
	}
	t.set(table, key, value)
	t.floors[table] = min(t.floors[table], key)
}

func (t *txn) Delete(table kv.Table, key string) { t.set(table, key, nil) }

func (t *txn) Add(table kv.Table, key string, deltas ...int64) {
	t.Put(table, key, kv.Sum(t.Get(table, key), deltas))
}

func (t *txn) NextID() uint64 {
	t.changed.LastID++
	return t.changed.LastID
}

func (t *txn) SkipIDs(last uint64) { t.changed.LastID = max(t.changed.LastID, last) }

// raiseFloors moves the floor of each changed queue to its first row.
func (t *txn) raiseFloors() {
	for table := range kv.Table(kv.Tables) {
		if !table.IsQueue() || t.changed.tables[table].heads[0] == nil {
			continue
		}
		floor := beyond
		for key := range t.Scan(table, "", "") {
			floor = key
			break
		}
		t.floors[table] = floor
	}
}
