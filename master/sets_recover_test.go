package master

import (
	"testing"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

func TestLeftoversOfADeletedSet(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	s.restart(true, s.disks[0])
	s.pulses(4, s.disks[0])
	s.get("/vol/status").want(t, 200, "may be left over from deleted objects")
	s.expect("nothing deleted without an operator", s.columns() == 8)
	s.post("/vol/forget?volumeId=1").want(t, 200, "")
	s.expect("the leftover deleted", s.columns() == 7)
}

// Volume 6 may be the last data column of a dissolved set, and rows still name the parity behind it.
func TestLostRecordsLeaveTheIDsOfParity(t *testing.T) {
	s := startStriped(t, 1, 1)
	v := s.disks[0]
	v.hb.Memory = &wire.Memory{Cluster: clusterid.New().String()}
	v.hb.Unserved = []uint32{6}
	s.restart(true, v)
	s.expect("ids beyond any parity", s.m.node.Machine.LastVolumeID() == 38)
}
