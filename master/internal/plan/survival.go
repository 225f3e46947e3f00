package plan

import (
	"weed/internal/wire"
	"weed/master/internal/place"
)

// entersEpoch reports whether all members were in sync when they last reported, and some have not reported the volume's new epoch yet.
// Each change of the members or of the replication passes through that state.
func (f *Facts) entersEpoch() bool {
	return len(f.Members) > 0 && f.all(func(m *Member) bool { return m.Reported && (m.InSync || m.CopyEpoch == f.Volume.Epoch) }) &&
		f.first(func(m *Member) bool { return m.CopyEpoch+1 == f.Volume.Epoch }) != nil
}

// counted returns counts with one more at an index.
func counted(counts []int, at int) []int {
	counts = append(counts, make([]int, max(0, at+1-len(counts)))...)
	counts[at]++
	return counts
}

// survives returns how many machines, and how many servers, may be lost with all blobs of the volume still readable. Both are
// negative if some blobs can't be read now.
func (f *Facts) survives() (machines, disks int) {
	var buffer [place.UsualPieces]piece // status asks for each volume
	copies, shards := f.layers(buffer[:])
	// One plain copy is enough. Otherwise the volume needs a member for its index and tail, and enough shards.
	machines, disks = copies.margins(func(i int) bool { return copies.pieces[i].state == intact && f.Members[i].Code == 0 })
	if shards.need > 0 {
		memberMachines, memberDisks := copies.margins(func(i int) bool { return copies.pieces[i].state == intact })
		shardMachines, shardDisks := shards.margins(func(i int) bool { return shards.pieces[i].state == intact })
		machines, disks = max(machines, min(memberMachines, shardMachines)), max(disks, min(memberDisks, shardDisks))
	}
	return machines, disks
}

// margins returns how many machines, and how many servers, may be lost so that enough of the pieces that count are left.
func (l *layer) margins(counts func(i int) bool) (machines, disks int) {
	servers := make([]*place.Server, 0, place.UsualPieces)
	for i := range l.pieces {
		if counts(i) {
			servers = append(servers, l.pieces[i].on)
		}
	}
	return place.Margins(servers, l.need)
}

// countSurvival counts a volume by the losses that it survives.
func (f *Facts) countSurvival(s *wire.Survival) {
	if machines, disks := f.survives(); disks < 0 && f.entersEpoch() {
		s.Partial = true
	} else {
		countMargins(s, machines, disks)
	}
}

func countMargins(s *wire.Survival, machines, disks int) {
	if disks < 0 {
		s.Unreadable++
	} else {
		s.Machines, s.Disks = counted(s.Machines, machines), counted(s.Disks, disks)
	}
}
