package leadership

import (
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/state"
)

// This file judges each command that removes a piece by what is really on the disks. All functions need the mutex of the store.

// simMargin is how many disks, and how many machines, a volume can lose. Where there are racks, each machine is one.
type simMargin [2]int

func spareAmong(disks []*simDisk, needed int) simMargin {
	held := map[string]int{}
	for _, d := range disks {
		held[d.machine]++
	}
	m, left := simMargin{len(disks) - needed, -1}, len(disks)
	for _, n := range slices.Backward(slices.Sorted(maps.Values(held))) {
		if left >= needed {
			m[1], left = m[1]+1, left-n
		}
	}
	return m
}

// marginOf returns what a volume survives without one of its members, which may be "".
func (s *simStore) marginOf(v *state.Volume, without string) (m simMargin) {
	code := v.Coding().Code
	var plain, coded, holders []*simDisk
	for _, d := range s.disks {
		if !d.up && s.Now().After(d.unnoticedUntil) {
			continue
		}
		if c := d.copies[uint32(v.ID)]; c != nil && c.ReadOnlyCauses == 0 && d.name != without && slices.Contains(v.Members, state.ServerID(d.name)) {
			if c.Code == 0 {
				plain = append(plain, d)
			} else if c.Code == code.ID {
				coded = append(coded, d)
			}
		}
		if d.hasIntact(simShard{code.ID, slices.Index(code.Holders, state.ServerID(d.name))}) {
			holders = append(holders, d)
		}
	}
	for i := range m {
		m[i] = max(spareAmong(plain, 1)[i], min(spareAmong(slices.Concat(plain, coded), 1)[i], spareAmong(holders, max(code.Scheme.Data, 1))[i]))
	}
	return m
}

func (s *simStore) checkMargin(v *state.Volume, before, after simMargin, step string) {
	promise := simMargin{v.Asked().Copies() - 1, s.Tree.Machines().Survived(v.Asked())}
	for i := range promise {
		if after[i] < min(before[i], promise[i]) {
			s.t.Errorf("volume %d is to survive %v, and %s lowers its margin from %v to %v", v.ID, promise, step, before, after)
		}
	}
}

// watchMargin returns the check for the end of a step.
func (s *simStore) watchMargin(id uint32, step string) (check func()) {
	v, ok := s.Machine.Volume(blob.VolumeID(id))
	if !ok || !node.Served(v) {
		return func() {}
	}
	before := s.marginOf(v, "")
	return func() { s.checkMargin(v, before, s.marginOf(v, ""), step) }
}

func (s *simStore) checkDrop(id uint32, member string) {
	if v, ok := s.Machine.Volume(blob.VolumeID(id)); ok {
		var codes []uint64
		for _, name := range v.Members {
			if c := s.byName[string(name)].copies[id]; c != nil {
				codes = append(codes, c.Code)
			}
		}
		s.checkMargin(v, s.marginOf(v, ""), s.marginOf(v, member), fmt.Sprintf("leaving out %s of %s, which have the codes %d,", member, v.Members, codes))
	}
}
