package kvstore

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// A Place is where clients find a raw row. The zero value says that the row was removed, and only waits for its sweep.
type Place struct {
	Path   store.Path // of a file
	Bucket string
	Set    store.Set
	Name   store.Name
}

// Places returns the places of some files, heads and bodies, of which it needs only the tables and keys. all yields the rows of their store
// in order, and is called several times. The memory depends only on the number of wanted rows.
func Places(all iter.Seq[kv.Write], wanted []kv.Write) []Place {
	places, dirs, heads, bodies := make([]Place, len(wanted)), map[uint64][]int{}, map[string][]int{}, map[string]int{}
	for i, w := range wanted {
		switch {
		case w.Table == kv.Tree && len(w.Key) > 8:
			places[i].Path, dirs[idOf(w.Key)] = store.Path("/"+w.Key[8:]), append(dirs[idOf(w.Key)], i)
		case w.Table == kv.Rows:
			heads[w.Key] = []int{i}
		case w.Table == kv.Bodies:
			bodies[w.Key] = i
		}
	}
	placeFiles(all, places, dirs)
	if len(heads)+len(bodies) > 0 {
		placeRows(all, places, heads, bodies)
	}
	return places
}

// maxDepth ends the search in a damaged tree that has a cycle.
const maxDepth = 4096

// placeFiles completes paths from their ends, by one directory in each pass. dirs has the files below each directory.
func placeFiles(all iter.Seq[kv.Write], places []Place, dirs map[uint64][]int) {
	for range maxDepth {
		if delete(dirs, rootID); len(dirs) == 0 {
			return
		}
		parents := map[uint64][]int{}
		for w := range all {
			if w.Table != kv.Tree || len(dirs) == 0 {
				break
			}
			if len(w.Key) <= 8 || len(w.Value) < headLen+8 || w.Value[8] != kindDir {
				continue
			}
			id := parseNode(w.Value).id
			for _, i := range dirs[id] {
				places[i].Path, parents[idOf(w.Key)] = store.Path("/"+w.Key[8:])+places[i].Path, append(parents[idOf(w.Key)], i)
			}
			delete(dirs, id)
		}
		for _, removed := range dirs {
			clearPlaces(places, removed)
		}
		dirs = parents
	}
}

func clearPlaces(places []Place, indexes []int) {
	for _, i := range indexes {
		places[i] = Place{}
	}
}

// placeRows needs one pass, because the tables come in the order buckets, heads, removed ranges.
func placeRows(all iter.Seq[kv.Write], places []Place, heads map[string][]int, bodies map[string]int) {
	buckets := map[uint64]string{}
	var sorted []string // the keys of heads
	for w := range all {
		switch {
		case w.Table == kv.Buckets && len(w.Value) >= 16:
			buckets[parseBucket(w.Value).id] = w.Key
		case w.Table == kv.Rows && len(w.Key) > 9 && ObjectValue(w) != nil && buckets[idOf(w.Key)] != "":
			if i, ok := bodies[parseRow(w.Key, w.Value).body]; ok {
				heads[w.Key] = append(heads[w.Key], i)
			}
			for _, i := range heads[w.Key] {
				name, _ := store.ParseName(w.Key[9:]) // the row still counts without a name
				places[i] = Place{Bucket: buckets[idOf(w.Key)], Set: store.Set(w.Key[8]), Name: name}
			}
		case w.Table == kv.RemovedRows && len(w.Value) >= 2 && len(w.Value) >= 2+int(binary.BigEndian.Uint16(w.Value)):
			if sorted == nil {
				sorted = slices.Sorted(maps.Keys(heads))
			}
			from, to := decodeRange(w.Value)
			for i, _ := slices.BinarySearch(sorted, from); i < len(sorted) && sorted[i] < to; i++ {
				clearPlaces(places, heads[sorted[i]])
			}
		}
	}
}
