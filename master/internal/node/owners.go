package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/vfs"
	"weed/internal/task/outage"
	"weed/master/internal/async"
	"weed/master/state"
)

// PathOwners is how masters share the owners of names: GET ?unless=HASH -> OwnerList, which is empty if it has that hash.
// Releases up to 0.7.0 respond with an error.
const PathOwners = "/internal/owners"

const (
	// maxUnrecorded bounds the owners of names that have no record. A master may learn an owner before it applies the record.
	maxUnrecorded = 1024
	ownersTimeout = time.Second
)

// Owners says which directories own the name of a volume server. The records say that only for servers that have moved, and a new kind
// of record would close the way back to 0.7.0. So each master keeps the owners in a file, and fetches the newer entries of the others.
// An entry may therefore be missing or stale: package registry also judges a server by its copies.
type Owners struct {
	node *Node

	mu      sync.Mutex
	byName  map[state.ServerID]Owner // nil until the file is read
	hash    uint64                   // of byName, in any order
	unsaved bool
}

// An Owner is the id in .weed.id. The higher revision wins.
type Owner struct {
	Identity string `json:"identity"`
	Revision int64  `json:"revision"`
}

// OwnerList is the content of the file, and the response at PathOwners.
type OwnerList struct {
	Cluster string                   `json:"cluster"`
	Owners  map[state.ServerID]Owner `json:"owners,omitempty"`
}

func (o Owner) hashWith(name state.ServerID) uint64 {
	sum := fnv.New64a()
	fmt.Fprintln(sum, name, o.Identity, o.Revision)
	return sum.Sum64()
}

// Of returns the owner of a name, or "" if none is known.
func (o *Owners) Of(name state.ServerID) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.load()
	return o.byName[name].Identity
}

// Set notes the owner that the leader has decided on.
func (o *Owners) Set(name state.ServerID, identity string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.load() && o.byName[name].Identity != identity {
		o.put(name, Owner{identity, max(o.byName[name].Revision+1, o.node.Now().UnixMilli())})
	}
}

// List returns all owners, unless the caller has the same.
func (o *Owners) List(unless uint64) OwnerList {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.load() || o.hash == unless {
		return OwnerList{}
	}
	return OwnerList{o.node.ClusterID().String(), maps.Clone(o.byName)}
}

func (o *Owners) put(name state.ServerID, owner Owner) {
	o.remove(name)
	o.byName[name], o.hash, o.unsaved = owner, o.hash+owner.hashWith(name), true
}

func (o *Owners) remove(name state.ServerID) {
	if before, ok := o.byName[name]; ok {
		o.hash -= before.hashWith(name)
		delete(o.byName, name)
	}
}

// merge takes the newer entries. A recovered cluster keeps the owners of the cluster that it came from.
func (o *Owners) merge(theirs OwnerList) {
	if id, err := clusterid.Parse(theirs.Cluster); err != nil || id.Line() != o.node.ClusterID().Line() {
		return
	}
	for name, owner := range theirs.Owners {
		if own := o.byName[name]; cmp.Or(cmp.Compare(owner.Revision, own.Revision), cmp.Compare(owner.Identity, own.Identity)) > 0 {
			o.put(name, owner)
		}
	}
}

func (o *Owners) path() string { return filepath.Join(o.node.Cfg.MetaDir, "owners.json") }

// load reads the file once. It returns false until this master knows its cluster, and so whose file that is.
func (o *Owners) load() bool {
	if o.byName != nil || o.node.ClusterID().IsZero() {
		return o.byName != nil
	}
	var kept OwnerList
	content, err := os.ReadFile(o.path())
	if err == nil {
		err = json.Unmarshal(content, &kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		o.node.Log.Info("the owners of the volume servers' names are not known", "error", err)
	}
	o.byName = map[state.ServerID]Owner{}
	o.merge(kept)
	o.unsaved = false
	return true
}

var ownersNotKept = outage.Kind{Began: "the owners of the volume servers' names are not kept: after a restart, servers are known only by their copies"}

// Keep fetches and saves the owners in each heartbeat interval, and saves them once more when ctx ends.
func (o *Owners) Keep(ctx context.Context) {
	for tick, more := async.NewTicker(o.node.Clock, o.node.Cfg.Pulse), true; more; {
		if more = tick.Next(ctx); more {
			o.fetch(ctx)
		}
		o.node.Troubles.Note(&ownersNotKept, nil, o.save())
	}
}

// fetch skips a master that is down, troubled or of an earlier release.
func (o *Owners) fetch(ctx context.Context) {
	o.mu.Lock()
	loaded := o.load()
	path := fmt.Sprint(PathOwners, "?unless=", o.hash)
	o.mu.Unlock()
	for _, member := range o.node.Store.Members() {
		if !loaded || member.ID == o.node.Cfg.Address || member.Trouble != "" {
			continue
		}
		var theirs OwnerList
		call, cancel := o.node.Clock.WithTimeout(ctx, member.ID, ownersTimeout)
		err := o.node.Client.GetJSON(call, member.ID, path, &theirs)
		cancel()
		if err == nil {
			o.mu.Lock()
			o.merge(theirs)
			o.mu.Unlock()
		}
	}
}

// save writes the file without the lock, because heartbeats must not wait for the disk.
func (o *Owners) save() error {
	if !o.takeUnsaved() {
		return nil
	}
	content, err := json.Marshal(o.List(0))
	if err == nil {
		err = vfs.Replace(vfs.OS, o.path(), 0o600, content)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unsaved = o.unsaved || err != nil
	return err
}

// takeUnsaved reports whether the owners have changed. It then forgets the oldest names without a record, if there are too many.
func (o *Owners) takeUnsaved() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.unsaved {
		return false
	}
	unrecorded := slices.DeleteFunc(slices.Sorted(maps.Keys(o.byName)), func(name state.ServerID) bool {
		_, recorded := o.node.Machine.Server(name)
		return recorded
	})
	slices.SortStableFunc(unrecorded, func(a, b state.ServerID) int { return cmp.Compare(o.byName[a].Revision, o.byName[b].Revision) })
	for _, name := range unrecorded[:max(len(unrecorded)-maxUnrecorded, 0)] {
		o.remove(name)
	}
	o.unsaved = false
	return true
}
