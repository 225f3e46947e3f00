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
			if order := disks.Next([]string{"a:1"}); order.Command != nil {
				t.Fatalf("the command for a reported disk is fetched: %+v", order)
			}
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

func TestMachineFetchesACommandForADiskInService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var disks StateDisks
		replace := wire.DiskCommand{Op: wire.DiskReplace, Dir: "/d/"}
		if _, taken := disks.Order(t.Context(), "a:1", replace); taken || disks.Next([]string{"a:1"}).Command != nil {
			t.Error("a command that no machine has fetched is taken, or still waits")
		}
		go func() {
			time.Sleep(time.Second)
			if order := disks.Next([]string{"b:1"}); order.Command != nil {
				t.Errorf("another machine gets %+v", order)
			}
			if order := disks.Next([]string{"a:2", "a:1"}); order.Server != "a:1" || *order.Command != replace {
				t.Errorf("the machine gets %+v", order)
			}
			time.Sleep(2 * fetchTime)
			about := wire.ServerDisk{Server: "a:1", Role: wire.RoleMachine, Disk: wire.Disk{Dir: "/d"}}
			disks.Note(&wire.DiskReport{ServerDisk: about, Outcome: &wire.DiskOutcome{Same: true}}, time.Now())
		}()
		if outcome, taken := disks.Order(t.Context(), "a:1", replace); !taken || outcome != (wire.DiskOutcome{Same: true}) {
			t.Errorf("the outcome is %+v, taken: %t", outcome, taken)
		}
	})
}
