package master

import (
	"strings"
	"testing"
	"time"

	"weed/internal/wire"
)

func TestRepairWithoutAServerIsStuck(t *testing.T) {
	f := start(t, func(c *Config) { c.RepairDelay = time.Minute })
	a, b, _ := paired(f, 0)
	b.leave()
	a.drop(1, b.url)
	f.pass(2*time.Minute, a)
	f.pulses(3, a)
	f.get(wire.PathOverview).want(t, 200, `"kind":"copy_missing"`).
		want(t, 200, `"leftSeconds":0,"stuck":"some data waits: not enough servers for the placement: start another volume server, or raise -max","stuckVolume":1`)
	f.awaits(1, []*volumeServer{a, f.joined("dc1", "r1", 7)})
	if strings.Contains(f.get(wire.PathOverview).body, `"stuck"`) {
		t.Error("a repair that has ended is stuck")
	}
}
