package master

import (
	"strings"
	"testing"

	"weed/internal/wire"
	"weed/master/state"
)

func TestStripesAreTurnedOff(t *testing.T) {
	s, asked := startStriped(t, 1, 5), wire.AssignStripes{Collection: "c"}
	s.fill()
	s.cfg.NoStripes = true
	s.restart(false, s.disks...)
	s.expect("copies at once", s.stripes(asked).Set == nil)
	s.pulses(stripedDelay, s.disks...)
	s.expect("copies without a warning", s.stripes(asked).Set == nil && s.overview().Unstriped == "")
	s.expect("a closed set", s.setOf(1).State == state.ReadOnly)
	s.wantMargin(2, "")

	s.cfg.NoStripes = false
	s.restart(false, s.disks...)
	s.pulses(stripedDelay, s.disks...)
	s.expect("stripes again", s.stripes(asked).Set != nil)
}

func TestNoSetBesideAnOlderVolumeServer(t *testing.T) {
	s := startStriped(t, 1, 7) // 4+2 does not need that server
	older := s.disks[0]
	older.locked(func() { older.hb.Columns = false })
	older.beat(true)
	s.expect("copies", s.stripes(wire.AssignStripes{}).Set == nil)
	s.expect("advice", strings.Contains(s.overview().Unstriped, older.url+" is too old"))
	older.locked(func() { older.hb.Columns = true })
	older.beat(true)
	s.pulses(1, s.disks...)
	s.expect("stripes", s.stripes(wire.AssignStripes{}).Set != nil)
}

func TestUpgradeIsAdvisedOnlyWhereStripesWouldBeUsed(t *testing.T) {
	s := startStriped(t, 1, 5)
	advised := func(beforeStripes string) bool {
		report := `{"id":"5f0c2a9e41d7b386","location":"/meta","server":"127.0.0.1:1","beforeStripes":` + beforeStripes + "}"
		s.do("POST", wire.PathStoreReport, "application/json", report).want(t, 200, "")
		return s.overview().StripesAwaitUpgrade
	}
	s.expect("advice only for an older format", advised("true") && !advised("false"))
	s.post("/vol/erasure/set?collection=&policy=off").want(t, 200, "")
	s.expect("no advice without erasure coding", !advised("true"))
	s.post("/vol/erasure/set?collection=photos&policy=auto").want(t, 200, "")
	s.expect("advice for one collection", advised("true"))
	s.cfg.NoStripes = true
	s.restart(false, s.disks...)
	s.expect("no advice while stripes are off", !advised("true"))
}
