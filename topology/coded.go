package topology

import (
	"weed/internal/blob"
	"weed/internal/wire"
)

// coding is what a copy reports if it reads from shards. Most copies do not, and pay only for a pointer.
type coding struct{ code, shardedBytes, holders uint64 }

func (r *replica) takeCoding(info *wire.VolumeInfo) {
	switch now := (coding{info.Code, info.ShardedBytes, info.Holders}); {
	case info.Code == 0:
		r.coded = nil
	case now != r.coding():
		r.coded = new(now)
	}
}

func (r *replica) coding() coding {
	if r.coded == nil {
		return coding{}
	}
	return *r.coded
}

// Report returns what a member has last reported of its copy. It returns false for a copy that is only assumed.
func (t *Tree) Report(id blob.VolumeID, server string) (wire.VolumeInfo, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if n := t.nodes[server]; n != nil && n.heard && n.volumes[id] != nil {
		return n.volumes[id].info(), true
	}
	return wire.VolumeInfo{}, false
}

// Reports calls f with the Report of each member of a volume. f must not use the tree.
func (t *Tree) Reports(id blob.VolumeID, f func(server string, info wire.VolumeInfo)) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if v := t.volumes[id]; v != nil {
		for _, r := range v.copies {
			if r.node.heard {
				f(r.node.at.Name, r.info())
			}
		}
	}
}
