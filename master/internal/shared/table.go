// Package shared keeps the facts that all masters need, and that are not in the Raft log. Some of them change too often for Raft. For the
// others, a new kind of command would keep a cluster from going back to an earlier release.
//
// Each kind of fact is a Table, which has a file on each master. The leader exchanges the changes with the other masters, and a master
// fetches all tables before it counts as in sync. No majority confirms an entry, so the users of a table must bear a stale or missing entry.
package shared

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/vfs"
	"weed/internal/task/outage"
)

// A Kind describes a table whose entries of the type E have keys of the type K.
type Kind[K cmp.Ordered, E any] struct {
	File string // in the master's directory; also the table's name in requests
	// Encode and Decode convert the file. Decode returns AnyCluster for a format that names no cluster.
	Encode func(cluster string, entries []E) ([]byte, error)
	Decode func(file []byte) (cluster string, entries []E, err error)

	Key func(E) K // nil for a table with a single entry
	// Merge returns the entry to keep, and whether that differs from own.
	Merge func(own, theirs E) (_ E, changed bool)
	// Surplus returns the entries to forget before a save. It may be nil, and may reorder its argument.
	Surplus func(all []E) []E
	// IsEarly reports whether this master has to apply more records before it takes an entry from another master. It may be nil.
	IsEarly func(E) bool

	// OneWay says that the leader takes no entries from the other masters.
	OneWay bool
	// NotCopied says that the entries do not hold for a detached copy of the store.
	NotCopied bool
	// SavePulses is the number of heartbeat intervals between two saves. With 0, a master saves what it gets before it responds.
	SavePulses int
	// PerPage is how many entries fit into a request of 1 MiB. 0 stands for 1.
	PerPage int
	// Older does an exchange with a master up to 0.7.0, over the route that such a master has for this table. It may be nil.
	Older func(ctx context.Context, master string, send []E, fetch bool) ([]E, error)
}

// AnyCluster stands for the cluster of a file that names none.
const AnyCluster = "any"

// A Table holds one kind of fact. It is empty, and takes nothing, until the master knows its cluster, and so whose file it has.
type Table[K cmp.Ordered, E any] struct {
	kind Kind[K, E]
	all  *Tables

	saving   sync.Mutex // held while the file is written, so that readers do not wait for the disk
	catching link       // to the leader, for catchUp

	mu      sync.Mutex
	entries map[K]versioned[E] // nil until the file is read
	// changes has the keys in the order of their changes, so a page costs no walk over a large table. Later changes leave stale items.
	changes        []versioned[K]
	version, saved uint64 // of the last change, and of the file
}

// Versions count the changes within one process.
type versioned[T any] struct {
	value   T
	version uint64
}

// NewTable adds a table to the tables of a master. It touches nothing.
func NewTable[K cmp.Ordered, E any](all *Tables, kind Kind[K, E]) *Table[K, E] {
	if kind.Key == nil {
		kind.Key = func(E) (only K) { return only }
	}
	t := &Table[K, E]{kind: kind, all: all}
	all.byName[kind.File] = t
	return t
}

// Get returns the entry of a key.
func (t *Table[K, E]) Get(key K) (_ E, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.load()
	e, found := t.entries[key]
	return e.value, found
}

// All returns the entries, in the order of their changes.
func (t *Table[K, E]) All() []E {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.load()
	all, _ := t.after(0, len(t.entries))
	return all
}

// Put merges entries into the table.
func (t *Table[K, E]) Put(entries ...E) { t.put(entries, t.kind.Merge) }

func (t *Table[K, E]) put(entries []E, merge func(own, theirs E) (E, bool)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.load() {
		return
	}
	for _, e := range entries {
		changed := true
		if own, found := t.entries[t.kind.Key(e)]; found {
			e, changed = merge(own.value, e)
		}
		if changed {
			t.set(e)
		}
	}
}

func (t *Table[K, E]) set(e E) {
	key := t.kind.Key(e)
	t.version++
	t.entries[key], t.changes = versioned[E]{e, t.version}, append(t.changes, versioned[K]{key, t.version})
	if len(t.changes) > 2*len(t.entries) {
		t.changes = slices.DeleteFunc(t.changes, func(c versioned[K]) bool { return t.entries[c.value].version != c.version })
	}
}

// after returns at most so many entries that have changed after a version, and the version at which to go on. It needs t.mu.
func (t *Table[K, E]) after(version uint64, most int) (entries []E, next uint64) {
	i, _ := slices.BinarySearchFunc(t.changes, version+1, func(c versioned[K], v uint64) int { return cmp.Compare(c.version, v) })
	for _, c := range t.changes[i:] {
		if e := t.entries[c.value]; e.version == c.version {
			if len(entries) == most {
				return entries, c.version - 1
			}
			entries = append(entries, e.value)
		}
	}
	return entries, t.version
}

func (t *Table[K, E]) path() string { return filepath.Join(t.all.host.Dir, t.kind.File) }

// load reads the file once, and reports whether the table is in use. It needs t.mu.
func (t *Table[K, E]) load() bool {
	if t.entries != nil {
		return true
	}
	own := t.all.host.Cluster()
	if own.IsZero() {
		return false
	}
	t.entries = map[K]versioned[E]{}
	var cluster string
	var kept []E
	file, err := os.ReadFile(t.path())
	if err == nil {
		cluster, kept, err = t.kind.Decode(file)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.all.host.Log.Warn("a file of the master can't be read: it is rebuilt from the other servers", "file", t.path(), "error", err)
	} else if t.isOwn(cluster, own) {
		for _, e := range kept {
			t.set(e)
		}
	}
	t.saved = t.version
	return true
}

// isOwn judges the cluster of a file. A recovered cluster keeps the facts of the cluster that it came from. But a leader's word describes
// that leader's records, and does not hold for the records of an earlier generation.
func (t *Table[K, E]) isOwn(cluster string, own clusterid.ID) bool {
	of, err := clusterid.Parse(cluster)
	if err != nil {
		return cluster == AnyCluster
	}
	relation := own.Compare(of)
	return relation == clusterid.Same || relation == clusterid.Supersedes || !t.kind.OneWay && relation != clusterid.Strange
}

var notSaved = outage.Kind{Began: "a file of the master can't be written: after a restart, only the other masters have its latest content",
	Over: "a file of the master is written again"}

// Save writes the file if the table has changed. A failure is also logged, and Tables.Keep tries again.
func (t *Table[K, E]) Save() error {
	t.saving.Lock()
	defer t.saving.Unlock()
	version, due := t.prune()
	if !due {
		return nil
	}
	file, err := t.kind.Encode(t.all.host.Cluster().String(), t.All())
	if err == nil {
		err = vfs.Replace(vfs.OS, t.path(), 0o600, file)
	}
	if t.all.host.Troubles.Note(&notSaved, t.kind.File, err, "file", t.path()); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.saved = version
	return nil
}

// prune forgets the surplus if a save is due.
func (t *Table[K, E]) prune() (version uint64, due bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if due = t.saved != t.version; due && t.kind.Surplus != nil {
		all, _ := t.after(0, len(t.entries))
		for _, e := range t.kind.Surplus(all) {
			delete(t.entries, t.kind.Key(e))
		}
	}
	return t.version, due
}

func (t *Table[K, E]) savePulses() int { return max(t.kind.SavePulses, 1) }
