package term

import (
	"weed/internal/cluster/space"
	"weed/internal/wire"
)

// FreeOf returns the free space of a volume server with some disks, without the claims of jobs.
func (t *Term) FreeOf(disks []wire.Disk) space.Free {
	return space.FreeOf(disks, t.Cfg.VolumeSizeLimitBytes)
}
