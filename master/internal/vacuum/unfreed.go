package vacuum

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/compaction"
)

// unfreedOf sums up what the disks of a volume's copies keep of their removed files.
func (vc *Controller) unfreedOf(at *compaction.Volume) (sum wire.Unfreed) {
	for _, server := range at.Servers() {
		if d := vc.term.Tree.Presence(at.ID, server).Disk; d != nil {
			sum = sum.Plus(d.Unfreed)
		}
	}
	return sum
}

// repairs reports whether a vacuum has another purpose than space. Such a vacuum waits for no snapshot.
func (vc *Controller) repairs(at *compaction.Volume) bool {
	return at.Lags || at.Short && vc.runner.IsStarved(at.ID) || vc.hasDeadDamage(at)
}

// hasDeadDamage reports whether a copy has damage that only concerns deleted blobs.
func (vc *Controller) hasDeadDamage(at *compaction.Volume) bool {
	return slices.ContainsFunc(at.Servers(), func(server string) bool {
		d := vc.term.Tree.Presence(at.ID, server).Disk
		return d != nil && d.NeedsVacuum == uint32(at.ID)
	})
}

// withoutHeld removes the candidates that snapshots hold, so that nobody counts on their space. A plain volume whose disk may only be slow to
// free its files stays, and waits in the queue. A coded volume leaves at once, because its return to the choice wakes the planner.
func (vc *Controller) withoutHeld(all []candidate, servers map[string]server) (_ []candidate, held map[blob.VolumeID]bool) {
	held = map[blob.VolumeID]bool{}
	keepsFiles := func(name string) bool { return servers[name].Unfreed.Bytes > 0 }
	return slices.DeleteFunc(all, func(c candidate) bool {
		if slices.ContainsFunc(c.holders, keepsFiles) && (c.Coded || vc.unfreedOf(&c.Volume).Lasts) && !vc.repairs(&c.Volume) {
			held[c.ID] = true
		}
		return held[c.ID]
	}), held
}
