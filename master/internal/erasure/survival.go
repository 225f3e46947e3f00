package erasure

import (
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// Survival counts all volumes by the losses that they survive. It returns nil unless a server names its machine.
func (c *Controller) Survival() *wire.Survival {
	if c.term.Tree.Machines() == nil {
		return nil
	}
	servers := c.look()
	s := &wire.Survival{Machines: []int{}, Disks: []int{}, Partial: c.blind()}
	for v := range c.term.Machine.View().Volumes() {
		f := c.inspect(servers, v.ID)
		if f.volume == nil || !node.Served(f.volume) {
			continue
		}
		if machines, disks := f.survives(); disks < 0 && f.entersEpoch() {
			s.Partial = true
		} else if disks < 0 {
			s.Unreadable++
		} else {
			s.Machines, s.Disks = counted(s.Machines, machines), counted(s.Disks, disks)
		}
	}
	return s
}

// entersEpoch reports whether all members were in sync when they last reported, and some have not reported the volume's new epoch yet.
// Each change of the members or of the replication passes through that state.
func (f *facts) entersEpoch() bool {
	return len(f.members) > 0 && f.all(func(m *member) bool { return m.reported && (m.InSync || m.CopyEpoch == f.volume.Epoch) }) &&
		f.first(func(m *member) bool { return m.CopyEpoch+1 == f.volume.Epoch }) != nil
}

// counted returns counts with one more at an index.
func counted(counts []int, at int) []int {
	counts = append(counts, make([]int, max(0, at+1-len(counts)))...)
	counts[at]++
	return counts
}

// survives returns how many machines, and how many servers, may be lost with all blobs of the volume still readable. Both are
// negative if some blobs can't be read now.
func (f *facts) survives() (machines, disks int) {
	code := f.volume.Coding().Code
	var plain, members, holders []state.ServerID
	for i := range f.members {
		if m := &f.members[i]; f.current(m) {
			if members = append(members, m.name); m.Code == 0 {
				plain = append(plain, m.name)
			}
		}
	}
	for n, holder := range code.Holders {
		if f.lists(&code, n) {
			holders = append(holders, holder)
		}
	}
	// One plain copy is enough. Otherwise the volume needs a member for its index and tail, and enough shards.
	machines, disks = f.margins(plain, 1)
	if code.ID != 0 {
		memberMachines, memberDisks := f.margins(members, 1)
		shardMachines, shardDisks := f.margins(holders, code.Scheme.Data)
		machines, disks = max(machines, min(memberMachines, shardMachines)), max(disks, min(memberDisks, shardDisks))
	}
	return machines, disks
}

// lists reports whether the holder of a shard is up, and has last listed it as intact.
func (f *facts) lists(code *state.Code, number int) bool {
	for _, s := range f.shards {
		if s.on == code.Holders[number] && s.Code == code.ID && s.Number == number {
			return !s.Damaged
		}
	}
	return false
}

// margins returns how many machines, and how many servers, may be lost so that the needed number of some servers is left.
func (c *cluster) margins(servers []state.ServerID, needed int) (machines, disks int) {
	if len(servers) < needed {
		return -1, -1
	}
	left := len(servers)
	for _, n := range c.fullestFirst(servers) {
		if left -= n; left < needed {
			break
		}
		machines++
	}
	return machines, len(servers) - needed
}
