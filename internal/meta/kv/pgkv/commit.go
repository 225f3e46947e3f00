package pgkv

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"weed/filer/store"
	"weed/internal/meta/kv"
	"weed/internal/task/pause"
)

const (
	optimisticTries = 4
	maxTries        = 8 // the later ones run alone, and can only conflict with a foreign transaction
	// stripes is the number of rows in weed_counts over which commits spread their additions to one counter.
	stripes = 16
)

// update is one call of Engine.Update.
type update struct {
	ctx   context.Context
	cost  kv.Cost
	write func(kv.Txn) error
	err   error // of write

	timeline int64 // session.timeline of the commit

	// Only for batches.
	commitErr error
	done      chan struct{} // closed when all fields are final
}

// run commits updates together. If run succeeds, each update has its own outcome.
func (e *Engine) run(ctx context.Context, updates []*update) error {
	e.updates.Add(int64(len(updates)))
	alone := updates[0].cost.Barrier
	for try := range maxTries {
		err := e.with(ctx, func(s *session) error { return attempt(s, updates, alone || try >= optimisticTries) })
		switch {
		case errors.Is(err, errMustRunAlone):
			alone = true
		case errors.Is(err, errConflict):
			e.repeats.Add(int64(len(updates)))
			pause.For(ctx, rand.N(time.Millisecond<<try))
		default:
			return err
		}
	}
	return fmt.Errorf("%w: PostgreSQL: %d conflicts in a row", store.ErrUnavailable, maxTries)
}

func attempt(s *session, updates []*update, alone bool) error {
	t := &txn{snapshot: &snapshot{session: s}}
	if alone {
		s.begin(lockingLevel)
		s.exec(lockAlone)
	} else {
		s.begin(snapshotLevel)
		t.reads = &readSet{rows: map[rowID]read{}}
	}
	t.reserveIDs()
	t.Prefetch(func(r kv.Reader) {
		for _, u := range updates {
			if u.cost.Plan != nil {
				u.cost.Plan(r)
			}
		}
	})
	if t.takeBlock(); updates[0].cost.Barrier {
		t.floor = t.firstID
	}
	for _, u := range updates {
		if t.err == nil {
			u.err = t.apply(u.write)
		}
	}
	if t.err != nil {
		return t.err
	}
	if err := t.commit(); err != nil {
		return err
	}
	for _, u := range updates {
		u.timeline = s.timeline
	}
	return nil
}

// commit makes the changes durable, together with everything that the transaction has read.
func (t *txn) commit() error {
	s := t.session
	if !t.hasChanges() { // the outcomes are true for the moment of the snapshot, but the standbys may lack that moment
		s.forceStandbyWait()
		return s.commit()
	}
	if t.reads != nil {
		s.exec("COMMIT")
		s.begin(lockingLevel)
		t.lock()
		// The server runs the whole message, so it has to refuse an outdated process itself.
		s.exec("SELECT weed_conflict() FROM weed_control WHERE one AND (id_floor >= $1 OR version > $2)", t.firstID, schemaVersion)
		t.reads.check(s)
	}
	t.write()
	if !t.putsRow() { // deletions write no WAL if their rows are gone already
		s.forceStandbyWait()
	}
	return s.commit()
}

// write queues the statements that change rows.
func (t *txn) write() {
	var tables []byte
	var keys [][]byte
	for table := range kv.Table(kv.Tables) {
		var w tableWrites
		// In order, so that commits which share the lock of a counter can't deadlock on its rows.
		for _, key := range slices.Sorted(maps.Keys(t.changes[table])) {
			w.add([]byte(key), t.changes[table][key])
			tables, keys = append(tables, byte(table)), append(keys, []byte(key))
		}
		w.queue(t.session, table)
	}
	if c, changed := t.changes[kv.Settings][kv.FormatKey]; changed {
		t.session.exec("UPDATE weed_control SET version = $1 WHERE one AND version <> $1 AND version <= $2", versionFor(c.value), schemaVersion)
	}
	if t.floor != 0 {
		t.session.exec("UPDATE weed_control SET id_floor = $1 WHERE one", t.floor)
	}
	t.session.exec("INSERT INTO weed_changed SELECT $1::bytea, $2::bytea[] FROM weed_control WHERE one AND followed_until IS NOT NULL", tables, keys)
}

// tableWrites has the changes of one table, as the arrays that statements take.
type tableWrites struct {
	put, values, deleted [][]byte

	added, zeros [][]byte // the rows that are added to
	counterKeys  [][]byte
	counters     []int32
	amounts      []int64
}

func (w *tableWrites) add(key []byte, c change) {
	switch {
	case c.adds():
		w.added, w.zeros = append(w.added, key), append(w.zeros, make([]byte, 8*len(c.deltas)))
		for i, delta := range c.deltas {
			w.counterKeys, w.counters, w.amounts = append(w.counterKeys, key), append(w.counters, int32(i)), append(w.amounts, delta)
		}
	case c.value == nil:
		w.deleted = append(w.deleted, key)
	default:
		w.put, w.values = append(w.put, key), append(w.values, c.value)
	}
}

func (w *tableWrites) queue(s *session, table kv.Table) {
	if w.put != nil {
		s.exec(statementsOf[table].put, w.put, w.values)
	}
	if w.deleted != nil {
		s.exec(statementsOf[table].remove, w.deleted)
	}
	if replaced := slices.Concat(w.put, w.deleted); table == countedTable && len(replaced) > 0 {
		s.exec("DELETE FROM weed_counts WHERE key = ANY ($1::bytea[])", replaced)
	}
	if w.added != nil {
		s.exec("INSERT INTO "+tableName(countedTable)+" SELECT * FROM unnest($1::bytea[], $2::bytea[]) ON CONFLICT DO NOTHING", w.added, w.zeros)
		s.exec("INSERT INTO weed_counts SELECT key, counter, $4, amount FROM unnest($1::bytea[], $2::int[], $3::bigint[]) a (key, counter, amount) "+
			"ON CONFLICT (key, counter, stripe) DO UPDATE SET amount = weed_counts.amount + excluded.amount", w.counterKeys, w.counters, w.amounts, rand.IntN(stripes))
	}
}
