package registry

import (
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/wire"
)

func TestDiskIsListedUntilItIsSettled(t *testing.T) {
	for _, c := range []struct {
		op, use string
		listed  int
	}{{wire.DiskForget, "", 1}, {wire.DiskForget, wire.DiskRemoved, 0}, {wire.DiskReplace, "", 0}} {
		synctest.Test(t, func(t *testing.T) {
			var disks StateDisks
			report := wire.DiskReport{ServerDisk: wire.ServerDisk{Server: "a:1", Role: wire.RoleMachine, Disk: wire.Disk{Dir: "/d", State: "missing", Use: c.use}}}
			disks.Note(&report, time.Now())
			go disks.Order(t.Context(), "a:1", wire.DiskCommand{Op: c.op, Dir: "/d"})
			synctest.Wait()
			if command := disks.Note(&report, time.Now()); command == nil || command.Op != c.op {
				t.Fatalf("the machine gets %+v", command)
			}
			report.Outcome = &wire.DiskOutcome{}
			disks.Note(&report, time.Now())
			if got := disks.List(time.Now(), time.Second); len(got) != c.listed {
				t.Errorf("after %s of a disk with the use %q: %+v", c.op, c.use, got)
			}
		})
	}
}
