package vacuum

import (
	"cmp"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/compaction"
	"weed/topology"
)

// urgent returns the volumes that must be vacuumed so that full disks take blobs again, however little garbage they have. For each disk,
// these are the smallest copies that together free enough. A disk on which vacuums can't free enough is skipped. Otherwise every deleted
// blob would cause a volume to be copied.
//
// A volume with damage in its deleted blobs is urgent, too. Its copies differ, and its backups fail, until it is compacted.
func (vc *Controller) urgent(all []compaction.Volume) map[blob.VolumeID]bool {
	urgent := map[blob.VolumeID]bool{}
	held := map[string][]compaction.Volume{}
	for _, at := range all {
		for _, server := range at.Servers() {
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
					urgent[at.ID] = true
				}
			}
		}
	})
	return urgent
}

// wayOut returns the volumes to vacuum, in order, so that a full disk takes blobs again. If not even the smallest copy fits, wayOut returns
// that copy, so that the error tells the operator how much space is needed.
func (vc *Controller) wayOut(all []compaction.Volume, server string, disk *wire.Disk) []compaction.Volume {
	var here []compaction.Volume
	for _, at := range all {
		p := vc.term.Tree.Presence(at.ID, server)
		if at.Complete && !at.Coded && at.DeletedBytes > 0 && p.Disk != nil && p.Disk.Dir == disk.Dir {
			here = append(here, at)
		}
	}
	slices.SortFunc(here, func(a, b compaction.Volume) int { return cmp.Compare(a.CopyBytes, b.CopyBytes) })
	freed, total := uint64(0), uint64(0)
	for _, at := range here {
		total += at.DeletedBytes
	}
	if total < disk.ShortBytes {
		return nil
	}
	for i, at := range here {
		if disk.CopyBytes+freed < at.CopyBytes {
			return here[:i+1]
		}
		if freed += at.DeletedBytes; freed >= disk.ShortBytes {
			return here[:i+1]
		}
	}
	return nil
}
