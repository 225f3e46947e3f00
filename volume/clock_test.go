package volume

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/wire"
)

func inYears(disk vfs.FS, years int) func(*Config) {
	return func(c *Config) {
		c.FS, c.Pulse = disk, 10*time.Millisecond
		c.Now = func() time.Time { return time.Now().AddDate(years, 0, 0) }
	}
}

// After the restart the master sends no time, so the server has only its own file.
func TestTheTrustedTimeSurvivesARestart(t *testing.T) {
	disk := vfs.NewMem()
	n := start(t, inYears(disk, 0))
	leader := n.master.addr()
	n.master.answer(func(wire.Heartbeat) (wire.HeartbeatReply, int) {
		return wire.HeartbeatReply{Leader: leader, Clock: wire.TrustedTime{Time: time.Now().UnixMilli(), Since: 7}}, 200
	})
	n.master.await(t, 0, func(b wire.Heartbeat) bool { return b.Clock.Trusted.Since == 7 })
	n.do("POST", wire.PathVolumeCreate, `{"id":4,"replication":"000","ttl":"1y"}`).want(200)
	n.put("/4,01637037d6", "alive")
	n.stop()

	n = run(t, inYears(disk, 10))
	n.vacuumNow(4, 0)
	n.do("POST", wire.PathVolumeExpire, fmt.Sprintf(`{"id":4,"modifiedAtSecond":%d}`, time.Now().Unix())).want(409)
	n.get("/4,01637037d6").want(200).is("alive")
	n.master.await(t, 0, func(b wire.Heartbeat) bool { return b.Clock.Expires })
}

func TestAVolumeThatWasVacuumedAheadIsNamed(t *testing.T) {
	disk := vfs.NewMem()
	n := start(t, inYears(disk, 10))
	n.put(fid, "eternal")
	n.vacuumNow(3, 0)
	n.stop()
	n = run(t, inYears(disk, 0))
	n.master.await(t, 0, func(b wire.Heartbeat) bool { return slices.Equal(b.Clock.Ahead, []uint32{3}) })
}
