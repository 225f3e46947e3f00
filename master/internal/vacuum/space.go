package vacuum

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// noSpaceError says that a disk can't take what a vacuum writes beside the old log.
type noSpaceError struct {
	server    string
	disk      wire.Disk
	needBytes uint64
}

func (e *noSpaceError) Error() string {
	return fmt.Sprintf("%s: its copy needs %s there, and %s are available: free some space", e.place(), node.Megabytes(e.needBytes), node.Megabytes(e.disk.CopyBytes))
}

func (e *noSpaceError) place() string {
	return fmt.Sprintf("not enough space on %s in %s", e.server, e.disk.Dir)
}

// vacuumIfSpace vacuums a volume if its new log fits, if necessary after punching holes in the old log. Only the servers know how much the
// holes really free. So if a vacuum that relied on holes fails, the error is a *noSpaceError too.
func (vc *Controller) vacuumIfSpace(at garbage) error {
	keepsFiles := at.inPlace && !at.coded && int64(at.deletedBytes) <= at.keepBytes
	if err := vc.spaceFor(at, at.holeBytes); err != nil && !keepsFiles {
		return err
	}
	if !at.inPlace { // the coder has claims of its own
		claims := space.Claims{}
		for _, server := range at.servers() {
			claims.Add(server, space.Claim{Takes: int64(at.copyBytes), Frees: int64(at.copyBytes)})
		}
		vc.term.Ledger.Set(space.Compacting, at.id, claims)
		defer vc.term.Ledger.Set(space.Compacting, at.id, nil)
	}
	if err := vc.vacuumVolume(at); err != nil {
		return errors.Join(vc.spaceFor(at, 0), err)
	}
	return nil
}

// spaceFor returns a *noSpaceError unless each copy of a volume can be compacted on its disk, according to the servers' reports. All copies
// are checked before the first compaction begins. Otherwise some copies would be compacted and others not.
func (vc *Controller) spaceFor(at garbage, holeBytes uint64) error {
	for _, server := range at.servers() {
		p := vc.term.Tree.Presence(at.id, server)
		if at.lags && p.Extent.SameFile(at.extent) {
			continue // this copy is compacted already. If it was coded, that has used up the reserve of its disk
		}
		if p.Disk == nil {
			continue
		}
		free, need := space.Free{Work: space.WorkOf(p.Disk)}, int64(at.copyBytes)
		if !at.inPlace { // other vacuums do not count, because a disk compacts one volume at a time
			free = free.With(space.Claim{Takes: vc.term.Ledger.Writing(server, space.Copying, space.Coding)})
		}
		if p.Disk.Punches {
			need -= int64(holeBytes)
		}
		if !free.Passes(need) {
			disk := *p.Disk
			disk.CopyBytes = uint64(max(free.Work, 0))
			return &noSpaceError{server: vc.term.AddressOf(state.ServerID(server)), disk: disk, needBytes: at.copyBytes}
		}
	}
	return nil
}

// urgent returns the volumes that must be vacuumed so that full disks take blobs again, however little garbage they have. For each disk,
// these are the smallest copies that together free enough. A disk on which vacuums can't free enough is skipped. Otherwise every deleted
// blob would cause a volume to be copied.
//
// A volume with damage in its deleted blobs is urgent, too. Its copies differ, and its backups fail, until it is compacted.
func (vc *Controller) urgent(all []garbage) map[blob.VolumeID]bool {
	urgent := map[blob.VolumeID]bool{}
	held := map[string][]garbage{}
	for _, at := range all {
		for _, server := range at.servers() {
			held[server] = append(held[server], at)
		}
	}
	vc.term.Tree.WalkServers(func(s topology.ServerStatus) {
		for i := range s.Disks {
			if id := s.Disks[i].NeedsVacuum; id != 0 {
				urgent[blob.VolumeID(id)] = true
			}
			if s.Disks[i].ShortBytes > 0 {
				for _, at := range vc.wayOut(held[s.Name], s.Name, &s.Disks[i]) {
					urgent[at.id] = true
				}
			}
		}
	})
	return urgent
}

// wayOut returns the volumes to vacuum, in order, so that a full disk takes blobs again. If not even the smallest copy fits, wayOut returns
// that copy, so that the error tells the operator how much space is needed.
func (vc *Controller) wayOut(all []garbage, server string, disk *wire.Disk) []garbage {
	var here []garbage
	for _, at := range all {
		p := vc.term.Tree.Presence(at.id, server)
		if at.complete && !at.coded && at.deletedBytes > 0 && p.Disk != nil && p.Disk.Dir == disk.Dir {
			here = append(here, at)
		}
	}
	slices.SortFunc(here, func(a, b garbage) int { return cmp.Compare(a.copyBytes, b.copyBytes) })
	freed, total := uint64(0), uint64(0)
	for _, at := range here {
		total += at.deletedBytes
	}
	if total < disk.ShortBytes {
		return nil
	}
	for i, at := range here {
		if disk.CopyBytes+freed < at.copyBytes {
			return here[:i+1]
		}
		if freed += at.deletedBytes; freed >= disk.ShortBytes {
			return here[:i+1]
		}
	}
	return nil
}
