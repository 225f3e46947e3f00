package pgkv

import (
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// A commit holds advisory locks on three levels. All processes on a database have to agree on these rules:
//
//	            shared                              exclusive
//	the store   every commit                        a transaction that runs alone
//	a group     a commit that uses one of its rows  a commit that has scanned it, or uses many of its rows
//	a row       a commit that reads it or adds      a commit that replaces it, or depends on the sum of its counters
//
// A group is one directory, the rows of one bucket, or any other table as a whole. Shared locks are kept in the server's memory, so a
// row that all commits read is not a hot row. The store's lock is taken first and the others in order, so there is no deadlock.
const (
	groupBytes = 8 // the id of a directory or a bucket
	// These bound a commit's share of the server's lock table.
	maxGroupLocks, maxLocks = 64, 512

	lockAlone = "SELECT pg_advisory_xact_lock(lock_seed) FROM weed_control WHERE one"
	lockAll   = "SELECT CASE WHEN exclusive THEN pg_advisory_xact_lock(id) ELSE pg_advisory_xact_lock_shared(id) END " +
		"FROM unnest($1::bigint[], $2::bool[]) l (id, exclusive)"
)

func hasGroups(t kv.Table) bool { return t == kv.Tree || t == kv.Rows }

func groupOf(id rowID) rowID {
	if !hasGroups(id.table) {
		return rowID{table: id.table}
	}
	return rowID{id.table, id.key[:min(len(id.key), groupBytes)]}
}

// group returns the group that has all rows of the span, if there is such a group.
func (s span) group() (rowID, bool) {
	g := groupOf(rowID{s.table, s.from})
	return g, !hasGroups(s.table) || len(g.key) == groupBytes && (strings.HasPrefix(s.to, g.key) || s.to == store.Behind(g.key))
}

type groupLocks struct {
	scanned bool
	rows    map[string]bool // true for an exclusive lock
}

// lockSet has the locks that a commit needs.
type lockSet map[rowID]*groupLocks

func (l lockSet) of(group rowID) *groupLocks {
	if l[group] == nil {
		l[group] = &groupLocks{rows: map[string]bool{}}
	}
	return l[group]
}

// lock queues the statement that takes the locks of a commit.
func (t *txn) lock() {
	l, alone := lockSet{}, false
	for id, r := range t.reads.rows {
		l.of(groupOf(id)).rows[id.key] = r.counter
	}
	for table := range kv.Table(kv.Tables) {
		for key, c := range t.changes[table] {
			id := rowID{table, key}
			l.of(groupOf(id)).rows[key] = !c.adds() || t.reads.rows[id].exact
		}
	}
	for _, s := range t.reads.spans {
		group, ok := s.group()
		l.of(group).scanned, alone = true, alone || !ok
	}
	seed := t.session.lockSeed
	locks := l.numbered(seed)
	if alone || len(locks) > maxLocks {
		t.session.exec(lockAlone)
		return
	}
	ids, exclusive := append([]int64{seed}, slices.Sorted(maps.Keys(locks))...), []bool{false}
	for _, id := range ids[1:] {
		exclusive = append(exclusive, locks[id])
	}
	t.session.exec(lockAll, ids, exclusive)
}

// numbered returns the number of each lock, and whether the lock is exclusive. Two locks with one number only cause a needless wait.
func (l lockSet) numbered(seed int64) map[int64]bool {
	locks := map[int64]bool{}
	add := func(level byte, id rowID, exclusive bool) {
		h := fnv.New64a()
		_, _ = h.Write(append([]byte{level, byte(id.table)}, id.key...)) // it never fails
		number := int64(h.Sum64()) ^ seed
		locks[number] = locks[number] || exclusive
	}
	for group, g := range l {
		whole := g.scanned || len(g.rows) > maxGroupLocks
		if add('g', group, whole); whole {
			continue
		}
		for key, exclusive := range g.rows {
			add('r', rowID{group.table, key}, exclusive)
		}
	}
	return locks
}
