package scrub

import (
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/replica"
	"weed/volume/internal/core"
)

// An unreadableBlob is a blob whose damage a read or a check has met.
type unreadableBlob struct {
	key        blob.Key
	generation string // of the file that its offset is meant for
}

func (state *scrubState) hasDamage() bool { return len(state.damaged) > 0 || state.damagedBefore }

// NoteDamaged remembers a blob that can't be read, until it is repaired or gone, or until the next pass. It reports whether that is news.
func (s *Scrubber) NoteDamaged(v *replica.Volume, key blob.Key) (isNew bool) {
	generation := core.Generation(v.Origin())
	offset, there := v.OffsetOf(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.state(v.ID())
	covers := func(d wire.DamagedRange) bool { return d.Offset <= offset && offset < d.Offset+max(d.Length, 1) }
	if !there || slices.ContainsFunc(state.damaged, covers) {
		return false
	}
	if len(state.damaged) >= maxDamagedListed { // the deletion of the listed blobs no longer proves anything, so only a pass ends the damage
		state.unreadable = nil
		return false
	}
	if state.unreadable == nil {
		state.unreadable = map[int64]unreadableBlob{}
	}
	state.intact, state.unreadable[offset] = false, unreadableBlob{key, generation}
	state.damaged = append(slices.Clip(state.damaged), wire.DamagedRange{Offset: offset, Reason: "a read has failed here"})
	s.saveSoon()
	return true
}

// forgetDamage drops the range that begins at an offset. s.mu is held.
func (s *Scrubber) forgetDamage(state *scrubState, offset int64) {
	had := state.hasDamage()
	state.damaged = slices.DeleteFunc(slices.Clone(state.damaged), func(d wire.DamagedRange) bool { return d.Offset == offset })
	if delete(state.unreadable, offset); had && !state.hasDamage() {
		s.saveSoon()
	}
}

// forgetDeleted drops the damage of blobs that were deleted or replaced. It asks only the index, because a failing disk must not be
// read again and again.
func (s *Scrubber) forgetDeleted() {
	for id, blobs := range s.unreadableBlobs() {
		v, generation, _, err := s.target.Extent(id)
		if err != nil {
			continue
		}
		for offset, b := range blobs {
			switch now, there := v.OffsetOf(b.key); {
			case there && generation != b.generation: // a compaction has moved the blob, perhaps with its damage
				s.Order(id)
			case !there || now != offset:
				s.mu.Lock()
				s.forgetDamage(s.state(id), offset)
				s.mu.Unlock()
			}
		}
	}
}

func (s *Scrubber) unreadableBlobs() map[blob.VolumeID]map[int64]unreadableBlob {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[blob.VolumeID]map[int64]unreadableBlob{}
	for id, state := range s.volumes {
		if len(state.unreadable) > 0 && s.reading != id {
			all[id] = maps.Clone(state.unreadable)
		}
	}
	return all
}
