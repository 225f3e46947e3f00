package node

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/vfs"
	"weed/internal/task/outage"
	"weed/master/internal/async"
	"weed/master/state"
)

// maxRemovedSets bounds the known sets that have no record any more.
const maxRemovedSets = 1 << 16

// KnownSets has the random ids of the sets that this master has seen in use. The records keep only the volume ids of a removed set, and
// masters that were set back give those out again. So only the random id proves that a column belongs to the set that was removed.
//
// Each master reads the ids from its own records, and keeps them in a file. A missing id only leaves some columns to the operator.
type KnownSets struct {
	node   *Node
	loaded bool // only Keep uses it

	mu      sync.Mutex
	ids     []uint64 // the oldest first
	has     map[uint64]bool
	unsaved bool
}

type knownSetsFile struct {
	Cluster string   `json:"cluster"`
	Sets    []uint64 `json:"sets"`
}

// Has reports whether a set is known.
func (k *KnownSets) Has(id uint64) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.has[id]
}

// Note makes a set known, unless it is being created. Such a set is removed because it seems unused, and fragments would refute that.
func (k *KnownSets) Note(s *state.Set) {
	if s.State != state.Creating {
		k.add(s.ID)
	}
}

func (k *KnownSets) add(ids ...uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, id := range ids {
		if !k.has[id] {
			k.ids, k.has[id], k.unsaved = append(k.ids, id), true, true
		}
	}
}

var knownSetsNotKept = outage.Kind{Began: "the ids of sets are not kept: the pieces of deleted objects on a disk that returns may need weed disk giveup"}

// Keep follows the records in each heartbeat interval, and once more when ctx ends.
func (k *KnownSets) Keep(ctx context.Context) {
	for tick, more := async.NewTicker(k.node.Clock, k.node.Cfg.Pulse), true; ; more = tick.Next(ctx) {
		if k.node.Troubles.Note(&knownSetsNotKept, nil, k.update()); !more {
			return
		}
	}
}

func (k *KnownSets) path() string { return filepath.Join(k.node.Cfg.MetaDir, "sets.json") }

func (k *KnownSets) update() error {
	own, view := k.node.ClusterID(), k.node.Machine.View()
	if own.IsZero() { // the log is not applied yet
		return nil
	}
	if !k.loaded {
		k.loaded = true
		k.load(own)
	}
	for s := range view.Sets() {
		k.Note(s)
	}
	ids := k.takeUnsaved(view)
	if ids == nil {
		return nil
	}
	content, err := json.Marshal(knownSetsFile{own.String(), ids})
	if err == nil {
		err = vfs.Replace(vfs.OS, k.path(), 0o600, content)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.unsaved = k.unsaved || err != nil
	return err
}

func (k *KnownSets) load(own clusterid.ID) {
	var kept knownSetsFile
	content, err := os.ReadFile(k.path())
	if err == nil {
		err = json.Unmarshal(content, &kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.node.Log.Info("the ids of earlier sets are not known", "error", err)
	}
	// A file that has outlived its records names sets that were never removed.
	if of, err := clusterid.Parse(kept.Cluster); err == nil && (of == own || own.Compare(of) == clusterid.Supersedes) {
		k.add(kept.Sets...)
	}
}

// takeUnsaved forgets the oldest removed sets if there are too many. It returns all ids, or nil if the file has them.
func (k *KnownSets) takeUnsaved(view *state.View) []uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.unsaved {
		return nil
	}
	recorded := map[uint64]bool{}
	for s := range view.Sets() {
		recorded[s.ID] = true
	}
	k.ids = slices.DeleteFunc(k.ids, func(id uint64) bool {
		if len(k.has) > len(recorded)+maxRemovedSets && !recorded[id] {
			delete(k.has, id)
		}
		return !k.has[id]
	})
	k.unsaved = false
	return slices.Clone(k.ids)
}
