package kvstore

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// lostAndFound is the directory for the entries of directories that are lost.
const lostAndFound = "lost+found"

// Placeholders are the values of the directories and buckets that Repair creates.
type Placeholders struct {
	Directory, Bucket []byte
	Versioned         []byte // for a bucket with older versions
}

// repair is the transaction of Repair.
type repair struct {
	txn
	values Placeholders
	notes  []string
}

// Repair makes a store consistent that has lost rows, and returns a sentence for each thing that it did. The store must not be in use.
// Files and objects whose directory or bucket is lost get a new one: otherwise their chunks would count as leaked, and be deleted.
func (s *Store) Repair(ctx context.Context, values Placeholders) ([]string, error) {
	notes, err := update(ctx, s.unfenced(), kv.Cost{Grows: true}, func(t txn) ([]string, error) {
		r := &repair{txn: t, values: values}
		r.adoptDirectories()
		r.removeRowsWithoutBody(r.adoptBuckets())
		r.recountQueues()
		t.deleteSettings(usagePrefix)
		return r.notes, nil
	})
	if err != nil {
		return nil, err
	}
	return notes, s.CountBuckets(ctx)
}

func (r *repair) note(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

// owners returns the ids that the keys of a table begin with.
func (r *repair) owners(t kv.Table) (ids []uint64) {
	for key, _ := r.first(t, "", ""); key != ""; key, _ = r.first(t, "", idKey(idOf(key)+1)) {
		ids = append(ids, idOf(key))
	}
	return ids
}

func (r *repair) adoptDirectories() {
	known := append(r.owners(kv.RemovedDirs), rootID)
	for _, value := range r.Scan(kv.Tree, "", "") {
		if n := parseNode(value); n.dir {
			known = append(known, n.id)
		}
	}
	slices.Sort(known)
	for _, id := range r.owners(kv.Tree) {
		if _, ok := slices.BinarySearch(known, id); ok {
			continue
		}
		parent, path := r.lostAndFound()
		name := strconv.FormatUint(id, 10)
		r.Put(kv.Tree, nodeKey(parent, name), node{version: store.Version(r.NextID()), dir: true, id: id, value: r.values.Directory}.bytes())
		r.note("A directory is lost. Its entries are in %s/%s.", path, name)
	}
}

// lostAndFound returns that directory, and creates it if necessary.
func (r *repair) lostAndFound() (id uint64, path string) {
	for name := lostAndFound; ; name += "+" { // a file may have the name
		n := parseNode(r.Get(kv.Tree, nodeKey(rootID, name)))
		if !n.exists() {
			id := r.NextID()
			n = node{version: store.Version(id), dir: true, id: id, value: r.values.Directory}
			r.Put(kv.Tree, nodeKey(rootID, name), n.bytes())
		}
		if n.dir {
			return n.id, "/" + name
		}
	}
}

// adoptBuckets returns the names of all buckets by their ids.
func (r *repair) adoptBuckets() map[uint64]string {
	names := map[uint64]string{}
	for name, value := range r.Scan(kv.Buckets, "", "") {
		names[parseBucket(value).id] = name
	}
	for _, span := range r.Scan(kv.RemovedRows, "", "") {
		if from, _ := decodeRange(span); len(from) == 8 || names[idOf(from)] == "" && !r.hasRows(idOf(from), store.Objects) && !r.hasRows(idOf(from), store.History) {
			names[idOf(from)] = "(removed)"
		}
	}
	for _, id := range r.owners(kv.Rows) {
		if names[id] == "" {
			names[id] = "lost-found-" + strconv.FormatUint(id, 10)
			value := r.values.Bucket
			if r.hasRows(id, store.History) {
				value = r.values.Versioned
			}
			r.Put(kv.Buckets, names[id], bucket{version: store.Version(r.NextID()), id: id, value: value}.bytes())
			r.note("The name and the settings of a bucket are lost. Its objects are in the bucket %s.", names[id])
		}
	}
	return names
}

func (r *repair) hasRows(id uint64, set store.Set) bool {
	key, _ := r.first(kv.Rows, bucket{id: id}.key(set, ""), "")
	return key != ""
}

func (r *repair) removeRowsWithoutBody(buckets map[uint64]string) {
	var keys []string
	for key, value := range r.Scan(kv.Rows, "", "") {
		if _, err := r.body(parseRow(key, value)); err != nil {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		r.Delete(kv.Rows, key)
		name, _ := store.ParseName(key[9:])
		r.note("The content of %q in the bucket %s is lost. The key was removed.", name.Key, buckets[idOf(key)])
	}
}
