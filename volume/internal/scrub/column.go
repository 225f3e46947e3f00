package scrub

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/replica"
	"weed/storage"
)

// checkFragments returns upkeep.ScrubOptions.Check for a volume.
func checkFragments(v *replica.Volume) func(*storage.Needle, int64) error {
	column := v.Column() // only once, because a twin may become an ordinary volume during the pass
	if column.Set == 0 {
		return nil
	}
	return func(n *storage.Needle, length int64) error {
		return stripe.CheckFragment(column, blob.FileID{Volume: v.ID(), Key: n.Key}, n.Pairs, int(length), n.Checksum)
	}
}

// NoteReplaced counts a damaged record whose blob was appended again.
func (s *Scrubber) NoteReplaced(v *replica.Volume) {
	s.repaired.Add(1)
	s.edit(v, func(state *scrubState) {
		state.repaired++
		if s.reading != v.ID() { // bad sectors come in groups
			state.ordered = true
			signal(s.wake)
		}
	})
	s.flawsOf(v)
}

// DamagedKeys returns the live blobs that are known to be damaged. It does not touch the disk.
func (s *Scrubber) DamagedKeys(v *replica.Volume) (keys []blob.Key) {
	s.edit(v, func(state *scrubState) {
		for _, f := range state.list {
			if offset, _ := v.OffsetOf(f.key); f.blob == liveBlob && offset == f.Offset {
				keys = append(keys, f.key)
			}
		}
	})
	slices.Sort(keys)
	return keys
}

// CountDamaged counts the damage that may concern live blobs. It does not touch the disk.
func (s *Scrubber) CountDamaged(v *replica.Volume) (n int) {
	s.edit(v, func(state *scrubState) {
		if state.hasDamage() {
			n = max(state.harmful(), 1)
		}
	})
	return n
}

func (s *Scrubber) isServed(v *replica.Volume) bool {
	now, _ := s.target.Volume(v.ID())
	return now == v
}
