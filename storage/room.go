package storage

import (
	"fmt"
	"math"
	"slices"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

const (
	// slotBytes is the room that one slot stands for where slots go by room. A full volume takes far more, but there is
	// one for each collection at least, and most stay small. What keeps the disk from being filled is
	// Config.MinFreePercent, so slots only bound the number of open files and weigh one server against another.
	slotBytes = 256 << 20
	// fewestSlots and mostSlots bound them: a small disk takes some volumes too.
	fewestSlots, mostSlots = 7, 1<<20 - 1
	// leastLastBytes and mostLastBytes bound what a compaction leaves of a disk: see lastBytes.
	leastLastBytes, mostLastBytes = 64 << 10, 16 << 20
)

// DirectoryStatus is what a directory tells of itself.
type DirectoryStatus struct {
	Path       string
	MaxVolumes int
	Volumes    int
	FreeSlots  int // for new volumes: none while ShortBytes says that there is no room
	Usage      vfs.Usage
	// ShortBytes is what must become free on the disk before its volumes take puts; 0 while they do.
	ShortBytes uint64
	SpareBytes uint64 // that blobs may take
	// CopyBytes is what a compaction may take of the disk now, the reserve included.
	CopyBytes uint64

	reserveBytes uint64
}

// Directories returns the status of every directory. Where MaxVolumes was given as 0 there is a slot for every 256 MiB
// that the volumes have or may take, or for every quarter of the size limit where that is less. Only a directory with UseAll offers
// slots and free space.
func (s *Store) Directories() []DirectoryStatus {
	all := s.measure()
	for i, d := range s.dirs {
		if d.open.Load() == nil || DirectoryUse(d.use.Load()) != UseAll {
			all[i].MaxVolumes, all[i].FreeSlots, all[i].SpareBytes = all[i].Volumes, 0, 0
		}
	}
	return all
}

// measure is Directories whatever their use. A directory that can't be written has no figures of space.
func (s *Store) measure() []DirectoryStatus {
	all := make([]DirectoryStatus, len(s.dirs))
	held := make([]holdings, len(s.dirs))
	for _, p := range *s.volumes.Load() {
		all[p.dir].Volumes++
		held[p.dir].add(p.Volume)
	}
	for i, d := range s.dirs {
		status := &all[i]
		status.Path, status.MaxVolumes = d.Path, d.MaxVolumes
		disk := d.writable()
		if disk == nil {
			continue
		}
		usage, err := disk.Usage(d.Path)
		if err != nil {
			s.cfg.Logger.Error("free space of a directory can't be determined", "directory", d.Path, "error", err)
		}
		status.Usage = usage
		status.SpareBytes, status.CopyBytes = math.MaxInt64, math.MaxInt64 // where the system does not tell
		if usage.TotalBytes > 0 {
			// This follows the look at the disk, so the space of new holes never counts as spare.
			for _, p := range *s.volumes.Load() {
				if p.dir == i {
					held[i].addOwed(p.Volume)
				}
			}
			status.reserveBytes = s.reserve(usage, held[i])
			lent := held[i].lent(usage, s.cfg.Now())
			status.ShortBytes = d.short(usage, status.reserveBytes, lent)
			status.SpareBytes = lessOr0(usage.FreeBytes+lent, status.reserveBytes)
			status.CopyBytes = lessOr0(usage.FreeBytes, lastBytes(usage))
		}
		s.countSlots(status, held[i].all, s.fullBytes(d, usage))
	}
	return all
}

// countSlots works out the slots of a directory.
func (s *Store) countSlots(d *DirectoryStatus, held, fullBytes uint64) {
	left := uint64(mostSlots) // slots for which there is room
	if d.MaxVolumes == 0 {
		one := uint64(slotBytes)
		for _, limit := range []uint64{uint64(s.sizeLimitBytes.Load()), fullBytes} {
			if limit > 0 {
				one = min(one, max(limit/4, 1))
			}
		}
		left = max(d.SpareBytes/one, 1)
		d.MaxVolumes = int(min(max((d.SpareBytes+held)/one, fewestSlots), mostSlots))
	}
	if d.ShortBytes == 0 {
		d.FreeSlots = min(max(d.MaxVolumes-d.Volumes, 0), int(min(left, mostSlots)))
	}
}

// short returns how much a disk lacks until volumes take puts. The unfinished copy of a compaction counts as free: it
// gives way, or gives more back than it takes.
func (d *directory) short(u vfs.Usage, reserve, copied uint64) uint64 {
	return max(lessOr0(max(reserve, 1), u.FreeBytes+copied), lessOr0(d.roomAt.Load(), u.FreeBytes))
}

func lessOr0(a, b uint64) uint64 { return a - min(a, b) }

// lastBytes returns how much of a disk a compaction never takes, not even of the reserve: tombstones, index files and
// `.meta` files need it meanwhile, for all volumes.
func lastBytes(u vfs.Usage) uint64 {
	return min(max(u.TotalBytes/256, leastLastBytes), mostLastBytes)
}

// reserveSlot chooses the directory with the most free slots of those with room for so many bytes, but none of tried. The caller calls
// arrive afterwards. The error is ErrNoSlot if none has a slot, ErrNoSpace if none of those that have one has room.
func (s *Store) reserveSlot(bytes uint64, tried []int) (dir int, disk *reservedFS, err error) {
	s.choosing.Lock()
	defer s.choosing.Unlock()
	most, err := 0, ErrNoSlot
	for i, d := range s.Directories() {
		writable, free := s.dirs[i].writable(), d.FreeSlots-s.dirs[i].arriving
		switch {
		case writable == nil || slices.Contains(tried, i):
		case free > 0 && d.SpareBytes < bytes:
			err = &NoRoomError{Dir: d.Path, NeedBytes: int64(bytes), RoomBytes: int64(d.SpareBytes)}
		case free > most:
			dir, disk, most = i, writable, free
		case d.ShortBytes > 0 && d.MaxVolumes > d.Volumes:
			err = fmt.Errorf("%w: %s is below the minimum free space", ErrNoSpace, d.Path)
		}
	}
	if disk == nil {
		return 0, nil, err
	}
	s.dirs[dir].arriving++
	return dir, disk, nil
}

// borrowSlot is reserveSlot among the disks that have so many bytes in their reserves. Slots that follow from the space don't count there.
// It returns refusal if there is no such disk.
func (s *Store) borrowSlot(bytes uint64, tried []int, refusal error) (dir int, disk *reservedFS, err error) {
	s.choosing.Lock()
	defer s.choosing.Unlock()
	for i, status := range s.measure() {
		d := s.dirs[i]
		hasSlot := d.MaxVolumes == 0 || status.Volumes+d.arriving < d.MaxVolumes
		if writable := d.writable(); writable != nil && DirectoryUse(d.use.Load()) == UseAll && hasSlot && status.CopyBytes >= bytes && !slices.Contains(tried, i) {
			dir, disk, bytes = i, writable, status.CopyBytes
		}
	}
	if disk == nil {
		return 0, nil, refusal
	}
	s.dirs[dir].arriving++
	return dir, disk, nil
}

// arrive ends the reservation of a slot. It gives the slot to v, unless v is nil.
func (s *Store) arrive(v *Volume, dir int) {
	s.choosing.Lock()
	defer s.choosing.Unlock()
	s.dirs[dir].arriving--
	if v != nil {
		s.replace(func(m map[blob.VolumeID]*placedVolume) { m[v.id] = s.place(v, dir) })
	}
}

// CheckSpace marks the volumes of every directory whose disk has less than Config.MinFreePercent of its room
// left, or none, or had none for an append, and clears the mark where there is room again. It tells whether that
// changed anything. A server calls it again and again.
func (s *Store) CheckSpace() (changed bool) {
	s.spaceMu.Lock()
	defer s.spaceMu.Unlock()
	for i, d := range s.dirs {
		if noRoom := s.noRoom(i); noRoom != nil {
			// The disk counts as full until clearly more of it is free: what is left may be enough for one blob and not
			// for the next.
			d.roomAt.Store(noRoom.FreeBytes + max(1<<20, noRoom.TotalBytes>>10))
		}
	}
	s.refillReserveFiles()
	directories := s.measure()
	for i, d := range s.dirs {
		if u := directories[i].Usage; u.TotalBytes > 0 && u.FreeBytes >= d.roomAt.Load() {
			d.roomAt.Store(0)
		}
		if d.writable() != nil && s.allow(d, &directories[i]) {
			changed = true
		}
	}
	for _, p := range *s.volumes.Load() {
		d := &directories[p.dir]
		low := d.ShortBytes > 0
		if d.Usage.TotalBytes == 0 || low == (p.readOnly.bits.Load()&uint32(CauseNoSpace) != 0) {
			continue
		}
		changed = true
		if err := p.SetReadOnly(CauseNoSpace, low); err != nil {
			s.cfg.Logger.Error("volume can't be marked", "volume", p.id, "error", err)
		}
	}
	return changed
}

// noRoom returns how much room a disk had when an append to a volume of a directory has found too little since the last
// call: the most, if several have; nil if none has.
func (s *Store) noRoom(dir int) (most *vfs.Usage) {
	for _, p := range *s.volumes.Load() {
		if p.dir != dir {
			continue
		}
		if u := p.Volume.noRoom.Swap(nil); u != nil && (most == nil || u.FreeBytes > most.FreeBytes) {
			most = u
		}
	}
	return most
}
