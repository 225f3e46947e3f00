package reconcile

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/shared"
	"weed/topology"
)

// extentsPulses is the number of heartbeat intervals between two writes.
const extentsPulses = 12

// Extents is what a master knows of the lengths of the volumes' logs, whether it leads or not. A leader detects older files by these lengths.
//
// The lengths change with every put, which is too often for Raft. So the leader sends them to the other masters, and each master keeps them
// in a file. Logs only grow, so an outdated or lost file never holds up a good copy.
type Extents struct {
	node  *node.Node
	table *shared.Table[uint32, wire.Extent]
}

type extentsFile struct {
	Cluster string
	Volumes []topology.Reached
}

// NewExtents returns the lengths of a master. It touches nothing.
func NewExtents(n *node.Node) *Extents {
	e := &Extents{node: n}
	e.table = shared.NewTable(n.Shared, shared.Kind[uint32, wire.Extent]{
		File: "extents", Encode: encodeExtents, Decode: decodeExtents, Older: e.askOlder, OneWay: true, SavePulses: extentsPulses, PerPage: wire.MaxExtents,
		Key: func(x wire.Extent) uint32 { return x.ID },
		// Within an epoch the leader's word counts even if it is less, because an operator may have accepted an older copy.
		Merge: func(own, theirs wire.Extent) (wire.Extent, bool) {
			return theirs, theirs.Epoch >= own.Epoch && theirs != own
		},
		Surplus: func(all []wire.Extent) []wire.Extent {
			view := n.Machine.View()
			return slices.DeleteFunc(all, func(x wire.Extent) bool { return !view.Removed(blob.VolumeID(x.ID)) })
		},
	})
	return e
}

func encodeExtents(cluster string, all []wire.Extent) ([]byte, error) {
	var file bytes.Buffer
	err := gob.NewEncoder(&file).Encode(extentsFile{cluster, reachedOf(all)})
	return file.Bytes(), err
}

func decodeExtents(file []byte) (string, []wire.Extent, error) {
	var kept extentsFile
	err := gob.NewDecoder(bytes.NewReader(file)).Decode(&kept)
	return kept.Cluster, wireExtents(kept.Volumes), err
}

// All returns the lengths for a new leader up to 0.7.0.
func (e *Extents) All() wire.Extents {
	return wire.Extents{Cluster: e.node.ClusterID().String(), Volumes: e.table.All()}
}

// Put takes in what such a leader has sent. It returns false if this master does not know the leader's cluster as its own.
func (e *Extents) Put(sent *wire.Extents) bool {
	if sent.Cluster != e.node.ClusterID().String() {
		return false
	}
	e.table.Put(sent.Volumes...)
	return true
}

// askOlder either sends or fetches, because the table goes one way.
func (e *Extents) askOlder(ctx context.Context, master string, send []wire.Extent, fetch bool) ([]wire.Extent, error) {
	cluster := e.node.ClusterID().String()
	if !fetch {
		return nil, e.node.Client.PostJSON(ctx, master, wire.PathExtents, wire.Extents{Cluster: cluster, Volumes: send}, nil)
	}
	var theirs wire.Extents
	err := e.node.Client.GetJSON(ctx, master, wire.PathExtents, &theirs)
	switch {
	case errors.Is(err, client.ErrTooLarge): // that route has no pages, so no later request would succeed
		return nil, nil
	case err != nil || theirs.Cluster != cluster:
		return nil, err
	}
	return theirs.Volumes, nil
}

func wireExtents(volumes []topology.Reached) []wire.Extent {
	all := make([]wire.Extent, len(volumes))
	for i, r := range volumes {
		all[i] = wire.Extent{ID: uint32(r.ID), Epoch: r.Epoch, Length: r.Extent.Length, Floor: r.Extent.Floor, Revision: r.Extent.Revision, Column: r.Column}
	}
	return all
}

func reachedOf(sent []wire.Extent) []topology.Reached {
	all := make([]topology.Reached, len(sent))
	for i, v := range sent {
		all[i] = topology.Reached{ID: blob.VolumeID(v.ID), Epoch: v.Epoch, Column: v.Column,
			Extent: topology.Extent{Length: v.Length, Floor: v.Floor, Revision: v.Revision}}
	}
	return all
}
