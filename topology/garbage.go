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
		full := slices.ContainsFunc(n.disks, func(d wire.Disk) bool { return d.ShortBytes > 0 })
		for id, c := range n.columns {
			if garbage := c.info.DeletedByteCount; garbage > 0 && (full || float64(garbage) >= t.cfg.GarbageShare*float64(c.info.SizeBytes)) {
				ids = append(ids, id)
			}
		}
		if !full {
			continue
		}
		for id, r := range n.volumes {
			if slices.ContainsFunc(r.volume.copies, func(c *replica) bool { return c.deletedBytes > 0 }) {
				ids = append(ids, id)
			}
		}
	}
	t.mu.RUnlock()
	slices.Sort(ids)
	return slices.Compact(ids)
}
