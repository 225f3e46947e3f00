package problems

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/wire"
)

func TestLateScrubsAreOneWarning(t *testing.T) {
	const day = 86400
	disk := func(dir string, days int64) wire.Disk {
		return wire.Disk{Dir: dir, Scrub: wire.DiskScrub{OldestSeconds: days * day, DeadlineSeconds: 30 * day, BytesPerSecond: 1 << 20, Late: days > 30}}
	}
	o := &wire.Overview{Servers: []wire.ServerOverview{{Role: wire.RoleVolume, Address: "a:1", FreeSlots: 1,
		Disks: []wire.Disk{disk("/one", 3), disk("/two", 50), disk("/three", 40)}}}}
	all := slices.DeleteFunc(Of(&client.ClusterStatus{Leader: "m:1"}, o, time.Now()), func(p Problem) bool { return !strings.Contains(p.What, "scrub") })
	if len(all) != 1 || all[0].Unsafe || all[0].What != "The scrub of 2 disks can't meet its deadline of 30 days." ||
		!strings.HasPrefix(all[0].Details, "Data in /two on a:1 has not been verified for 50 days") {
		t.Errorf("%+v", all)
	}
}

func TestOutlookNamesTheEnd(t *testing.T) {
	got := Outlook(wire.Work{LeftBytes: 3 << 40, BytesPerSecond: 300 << 20, LeftSeconds: 10486})
	if !strings.Contains(got, "At 300") || !strings.HasSuffix(got, "about 2 hours.") {
		t.Error(got)
	}
}

func TestStuckWorkHasNoEnd(t *testing.T) {
	o := wire.Overview{Work: []wire.Work{{Kind: wire.WorkRepair, LeftBytes: 900, BytesPerSecond: 1, LeftSeconds: 900, Stuck: "add a disk"}},
		Survive: wire.Survive{Waits: "add a disk"}}
	want := []string{"Repair: 900 B left. It is stuck.", "The store does not survive as many losses as it should yet: the change is stuck."}
	if got := WorkLines(&o, false); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}
