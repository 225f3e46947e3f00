package volume

import (
	"testing"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/storage"
)

// TestMastersHearOfTheRoom: a master knows from the heartbeats how many slots a full disk blocks, and what it lacks.
func TestMastersHearOfTheRoom(t *testing.T) {
	disk, master := vfs.NewMem(), newFakeMaster(t)
	n := start(t, func(c *Config) {
		c.FS, c.Dirs, c.MinFreePercent = disk, []storage.Directory{{Path: "/data", MaxVolumes: 7}}, 10
		c.Masters, c.Pulse = []string{master.addr()}, 10*time.Millisecond
	})
	heard := func(what string, is func(wire.Heartbeat) bool) {
		t.Helper()
		eventually(t, what, func() bool {
			master.mu.Lock()
			defer master.mu.Unlock()
			return len(master.beats) > 0 && is(master.beats[len(master.beats)-1])
		})
	}
	n.put(fid, noise(100_000, 1))
	heard("the master hears of free slots", func(b wire.Heartbeat) bool {
		return b.Max == 7 && b.Blocked == 0 && len(b.Disks) == 1 && b.Disks[0].Dir == "/data" && b.Disks[0].ShortBytes == 0
	})
	usage, err := disk.Usage("/data")
	if err != nil {
		t.Fatal(err)
	}
	used := usage.TotalBytes - usage.FreeBytes
	disk.SetCapacity(used * 100 / 95)
	heard("the master hears of the full disk", func(b wire.Heartbeat) bool {
		d := b.Disks[0]
		return b.Max == 7 && b.Blocked == 7-len(n.node.Store.Volumes()) && d.ShortBytes > used*4/100 && d.ShortBytes < used*7/100 && d.SpareBytes == 0
	})
}
