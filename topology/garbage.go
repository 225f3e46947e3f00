package topology

import (
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
)

// noteGarbage keeps t.wasteful in line with a volume. The master looks for garbage at every pulse, and can't look at a million
// copies each time.
func (t *Tree) noteGarbage(v *volume) {
	wasteful := slices.ContainsFunc(v.copies, func(r *replica) bool {
		return r.deletedBytes > 0 && float64(r.deletedBytes)/float64(max(r.sizeBytes, 1)) >= t.cfg.GarbageShare ||
			!r.extent().SameFile(v.copies[0].extent())
	})
	if wasteful {
		t.wasteful[v.id] = struct{}{}
	} else {
		delete(t.wasteful, v.id)
	}
}

// Wasteful returns the volumes that may need a vacuum, in order:
//   - those with a copy of which Config.GarbageShare is garbage,
//   - those whose copies are not compacted alike,
//   - those with any garbage on a server that has a full disk.
func (t *Tree) Wasteful() []blob.VolumeID {
	t.mu.RLock()
	ids := slices.Collect(maps.Keys(t.wasteful))
	for _, n := range t.nodes {
		for i := range n.disks {
			if id := blob.VolumeID(n.disks[i].NeedsVacuum); n.volumes[id] != nil || n.columns[id] != nil {
				ids = append(ids, id)
			}
		}
		for id, c := range n.columns {
			if garbage := c.info.DeletedByteCount; garbage > 0 && float64(garbage) >= t.cfg.GarbageShare*float64(c.info.SizeBytes) {
				ids = append(ids, id)
			}
		}
		if slices.ContainsFunc(n.disks, func(d wire.Disk) bool { return d.ShortBytes > 0 }) {
			ids = n.appendWithGarbage(ids)
		}
	}
	t.mu.RUnlock()
	slices.Sort(ids)
	return slices.Compact(ids)
}

// WithGarbageOn returns the volumes of a server that have any garbage.
func (t *Tree) WithGarbageOn(server string) []blob.VolumeID {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if n := t.nodes[server]; n != nil {
		return n.appendWithGarbage(nil)
	}
	return nil
}

func (n *node) appendWithGarbage(ids []blob.VolumeID) []blob.VolumeID {
	for id, c := range n.columns {
		if c.info.DeletedByteCount > 0 {
			ids = append(ids, id)
		}
	}
	for id, r := range n.volumes {
		if slices.ContainsFunc(r.volume.copies, func(c *replica) bool { return c.deletedBytes > 0 }) {
			ids = append(ids, id)
		}
	}
	return ids
}

// noteGrowth is called before a report replaces the last report of its volume.
func (n *node) noteGrowth(info *wire.VolumeInfo) {
	id, now := blob.VolumeID(info.ID), ExtentOf(info).Length
	if r := n.volumes[id]; r != nil && !n.reborn {
		n.appendedBytes += now - min(now, r.extent().Length)
	} else if c := n.columns[id]; c != nil && !n.reborn {
		n.appendedBytes += now - min(now, ExtentOf(&c.info).Length)
	}
}

// Appended returns by how many bytes the logs of a server have grown since it joined the tree.
func (t *Tree) Appended(server string) uint64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if n := t.nodes[server]; n != nil {
		return n.appendedBytes
	}
	return 0
}
