package reconcile

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/disk/vfs"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/topology"
)

const (
	extentsName   = "extents"
	extentsPulses = 12 // heartbeat intervals between two writes
)

// Extents is what a master knows of the lengths of the volumes' logs, whether it leads or not. A leader detects older files by these lengths.
//
// The lengths change with every put, which is too often for Raft. So the leader sends them to the other masters, and each master keeps them
// in a file. Logs only grow, so an outdated or lost file never holds up a good copy.
type Extents struct {
	node *node.Node

	mu      sync.Mutex
	cluster clusterid.ID
	volumes map[blob.VolumeID]topology.Reached // nil until the file is read
	unsaved bool
}

type extentsFile struct {
	Cluster string
	Volumes []topology.Reached
}

// NewExtents returns the lengths of a master. It touches nothing.
func NewExtents(n *node.Node) *Extents { return &Extents{node: n} }

func (e *Extents) path() string { return filepath.Join(e.node.Cfg.MetaDir, extentsName) }

// load reads the file once, and forgets the lengths of another cluster. It needs e.mu.
func (e *Extents) load() {
	if e.volumes == nil {
		var kept extentsFile
		content, err := os.ReadFile(e.path())
		if err == nil {
			err = gob.NewDecoder(bytes.NewReader(content)).Decode(&kept)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			e.node.Log.Info("the lengths that volumes had before are not known", "error", err)
		}
		e.cluster, _ = clusterid.Parse(kept.Cluster) // a damaged id is that of no cluster
		e.volumes = make(map[blob.VolumeID]topology.Reached, len(kept.Volumes))
		for _, r := range kept.Volumes {
			e.volumes[r.ID] = r
		}
	}
	// A follower may not have applied the cluster's id yet. A recovered cluster has the volumes of the cluster before it.
	if own := e.node.ClusterID(); !own.IsZero() && own != e.cluster {
		if own.Compare(e.cluster) != clusterid.Supersedes {
			clear(e.volumes)
		}
		e.cluster = own
	}
}

func (e *Extents) all() (cluster string, volumes []topology.Reached) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.load()
	return e.cluster.String(), slices.Collect(maps.Values(e.volumes))
}

// put takes in the lengths of a leader. It returns false if they are of another cluster.
func (e *Extents) put(cluster string, volumes []topology.Reached) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.load(); cluster != e.cluster.String() {
		return false
	}
	for _, r := range volumes {
		// Within an epoch the leader's word counts even if it is less, because an operator may have accepted an older copy.
		if before := e.volumes[r.ID]; r.Epoch >= before.Epoch && r != before {
			e.volumes[r.ID], e.unsaved = r, true
		}
	}
	return true
}

// All returns the lengths for a new leader.
func (e *Extents) All() wire.Extents { return wireExtents(e.all()) }

// Put takes in what the leader has sent. It returns false if this master does not know the leader's cluster as its own.
func (e *Extents) Put(sent *wire.Extents) bool { return e.put(sent.Cluster, reachedOf(sent)) }

func wireExtents(cluster string, volumes []topology.Reached) wire.Extents {
	all := wire.Extents{Cluster: cluster, Volumes: make([]wire.Extent, len(volumes))}
	for i, r := range volumes {
		all.Volumes[i] = wire.Extent{ID: uint32(r.ID), Epoch: r.Epoch, Length: r.Extent.Length, Floor: r.Extent.Floor, Revision: r.Extent.Revision}
	}
	return all
}

func reachedOf(sent *wire.Extents) []topology.Reached {
	all := make([]topology.Reached, len(sent.Volumes))
	for i, v := range sent.Volumes {
		all[i] = topology.Reached{ID: blob.VolumeID(v.ID), Epoch: v.Epoch, Extent: topology.Extent{Length: v.Length, Floor: v.Floor, Revision: v.Revision}}
	}
	return all
}

// Keep saves the lengths now and then, until ctx ends.
func (e *Extents) Keep(ctx context.Context) {
	for tick := async.NewTicker(e.node.Clock, extentsPulses*e.node.Cfg.Pulse); tick.Next(ctx); {
		e.Save()
	}
}

var extentsNotKept = outage.Kind{Began: "the lengths of volumes are not kept: after a restart older files may go unnoticed"}

// Save writes the file if the lengths have changed. It must not run beside Keep.
func (e *Extents) Save() {
	e.mu.Lock()
	due := e.unsaved
	if e.unsaved = false; due {
		view := e.node.Machine.View()
		maps.DeleteFunc(e.volumes, func(id blob.VolumeID, _ topology.Reached) bool { return view.Removed(id) })
	}
	e.mu.Unlock()
	if !due {
		return
	}
	var kept extentsFile
	var content bytes.Buffer
	kept.Cluster, kept.Volumes = e.all()
	err := gob.NewEncoder(&content).Encode(kept)
	if err == nil {
		err = vfs.Replace(vfs.OS, e.path(), 0o600, content.Bytes())
	}
	e.node.Troubles.Note(&extentsNotKept, nil, err)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unsaved = e.unsaved || err != nil
}
