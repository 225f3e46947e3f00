package term

import (
	"weed/internal/cluster/space"
	"weed/internal/wire"
)

// RoomOf returns the room of a volume server with some disks, without the claims of jobs.
func (t *Term) RoomOf(disks []wire.Disk) space.Room {
	return space.RoomOf(disks, t.Cfg.VolumeSizeLimitBytes)
}

// RoomOn is RoomOf for the server with a name.
func (t *Term) RoomOn(server string) space.Room { return t.RoomOf(t.Tree.DisksOf(server)) }
