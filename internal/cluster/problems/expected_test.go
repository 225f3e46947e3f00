package problems

import (
	"testing"

	"weed/internal/wire"
)

func withDrainedDisk(use string) func(*store) {
	return func(s *store) {
		s.Survival = &wire.Survival{}
		s.Servers = append(s.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: "a:8081", DownSince: 1, Empty: true})
		s.StateDisks = []wire.ServerDisk{{Server: "a:8081", Role: wire.RoleMachine, Draining: true, Disk: wire.Disk{Dir: "/mnt/d", State: "missing", Use: use}}}
	}
}

func TestAnUnfinishedDrainExcusesNoDisk(t *testing.T) {
	for name, fault := range map[string]func(*store){
		"a copy is missing":   withTrouble(wire.TroubleCopyMissing, 0, 1),
		"data is unreadable":  func(s *store) { s.Survival.Unreadable = 1 },
		"the leader is new":   func(s *store) { s.Survival.Partial = true },
		"the server had data": func(s *store) { s.Servers[3].Empty = false },
	} {
		s := healthyStore()
		withDrainedDisk("")(s)
		if fault(s); HasLeftDrained(&s.Overview, "a:8081", "/mnt/d") {
			t.Errorf("%s, and the disk counts as drained", name)
		}
	}
}

func TestARestoreStandsForWhatItHasNotSent(t *testing.T) {
	s := healthyStore()
	for _, kind := range []Kind{RestoreUnfinished, StripesUnreadable, RepairStuck} {
		faults[kind](s)
	}
	if all := s.findings(); len(all) != 1 || all[0].Kind != RestoreUnfinished || !all[0].Unsafe {
		t.Errorf("while all disks work: %+v", all)
	}
	if faults[DiskBroken](s); s.findings()[0].Kind != StripesUnreadable {
		t.Errorf("with a broken disk: %+v", s.findings())
	}
}
