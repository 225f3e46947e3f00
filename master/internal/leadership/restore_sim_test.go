//go:build integration && long

package leadership

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// hardware returns the sizes of the disks in terabytes, by machine.
func (s *simStore) hardware() (machines [][]int64) {
	var names []string
	for _, d := range s.disks {
		if !slices.Contains(names, d.machine) {
			names, machines = append(names, d.machine), append(machines, nil)
		}
		i := slices.Index(names, d.machine)
		machines[i] = append(machines[i], d.total/terabyte)
	}
	return machines
}

// logs returns the sizes of the volumes as a backup has them, the largest first.
func (s *simStore) logs() (sizes []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for v := range s.Machine.View().Volumes() {
		if c := s.byName[string(v.Primary)].copies[uint32(v.ID)]; c.SizeBytes > c.DeletedByteCount {
			sizes = append(sizes, c.SizeBytes-c.DeletedByteCount)
		}
	}
	slices.SortFunc(sizes, func(a, b uint64) int { return cmp.Compare(b, a) })
	return sizes
}

// restored returns a new store on equal hardware, into which the volumes were restored. It takes the steps that weed restore takes when
// space is short: one volume at a time goes to the emptiest disk, gets its copies, and is encoded.
func (s *simStore) restored() *simStore {
	s.t.Helper()
	target := s.start(s.t, s.Losses(), s.limit, func(*node.Config) {}, s.hardware()...)
	// The masters create empty volumes meanwhile. The highest id comes first, so that theirs are above all restored ones, as after a real restore.
	sizes, sent := s.logs(), 0
	// If no scheme fits the last volume, weed restore leaves that volume to the masters, and goes on.
	for released := -1; released < sent && sent < len(sizes); {
		released = sent
		target.run(func() {
			next := blob.VolumeID(len(sizes) - sent)
			if v, known := target.Machine.Volume(next + 1); sent > released && (!known || !target.finish(v)) || next == 0 {
				return
			}
			if target.receive(next, sizes[sent]) {
				sent++
			}
		})
		if !target.lacksScheme(blob.VolumeID(len(sizes) - sent + 1)) {
			break
		}
	}
	if target.wantWhole(); sent < len(sizes) {
		s.t.Fatalf("the restore stops after %d of %d volumes\n%s", sent, len(sizes), target)
	}
	return target
}

func (s *simStore) lacksScheme(id blob.VolumeID) bool {
	volumes := s.leader.Redundancy.Status(id, true).Volumes
	return len(volumes) == 1 && strings.HasPrefix(volumes[0].Waits, "no scheme fits")
}

// receive gives a volume to the disk with the most free space, if that is enough.
func (s *simStore) receive(id blob.VolumeID, bytes uint64) bool {
	placement := placementOf(s.DefaultPlacement().String())
	s.mu.Lock()
	defer s.mu.Unlock()
	d := slices.MaxFunc(s.disks, func(a, b *simDisk) int { return cmp.Compare(a.describe().SpareBytes, b.describe().SpareBytes) })
	if d.takes(bytes, false) != nil {
		return false
	}
	d.copies[uint32(id)] = &simCopy{VolumeInfo: wire.VolumeInfo{ID: uint32(id), Version: 3, ReplicaPlacement: placement, SizeBytes: bytes,
		LogLength: bytes, FileCount: 1, ModifiedAtSecond: s.Now().Unix()}}
	s.data, s.changes = s.data+int64(bytes), s.changes+1
	return true
}

// finish takes the next step for a restored volume, and reports whether the volume is encoded.
func (s *simStore) finish(v *state.Volume) bool {
	if len(v.Members) < v.Copies() {
		s.leader.Redundancy.RepairAll(func(*state.Volume) string { return "" })
		return false
	}
	if err := s.leader.Redundancy.SetWish(v, state.Policy{Mode: state.Auto}); err != nil {
		return true // no scheme fits, so the volume keeps its copies
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(v.Members, func(m state.ServerID) bool { return s.byName[string(m)].copies[uint32(v.ID)].Code == 0 })
}

func TestFullStoreFitsEqualDisks(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 2, 80, equal(5, 8))
	s.fillTo(s.usable() * 95 / 100)
	if target := s.restored(); target.data != s.data || target.usable() < s.usable()*9/10 {
		t.Errorf("%d of %d bytes are restored, and %d of %d are usable\n%s", target.data, s.data, target.usable(), s.usable(), target)
	}
}
