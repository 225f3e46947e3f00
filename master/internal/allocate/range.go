package allocate

import (
	"weed/internal/cluster/space"
	"weed/topology"
)

// No client puts more than largestRange bytes into one range of fids. A range of less than smallestRange would cost more than it saves.
const smallestRange, largestRange = 256 << 10, 1 << 30

// RangeBytes returns how much a client may store with one range of fids before it asks again, or 0 for no limit. pace is the rate at
// which clients should write, or 0.
//
// Only the primary refuses a put, and it does not know the disks of the other copies. The masters do, so clients come back to them
// before a copy has outgrown its disk.
func (al *Controller) RangeBytes(target *topology.Target, pace int64) int64 {
	const volumeShare, spareShare, paceSeconds = 8, 4, 2
	most := int64(largestRange)
	for _, at := range target.Locations {
		free := space.FreeOf(al.term.Tree.DisksOf(at.Name), volumeShare*largestRange) // the primary keeps the masters' limit itself
		most = min(most, free.Volume/volumeShare, free.Spare/spareShare)
	}
	if pace > 0 {
		most = min(most, paceSeconds*pace)
	}
	if most == largestRange {
		return 0
	}
	return max(most, smallestRange)
}
