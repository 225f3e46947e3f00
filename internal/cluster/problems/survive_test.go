package problems

import (
	"fmt"
	"strings"
	"testing"

	"weed/internal/text/spelling"
	"weed/internal/wire"
)

// onDisks returns a store whose machines have so many disks of 120 bytes each. Blobs take 20 bytes of each disk, and 100 are free.
func onDisks(machines, disks int) *wire.Overview {
	o := &wire.Overview{DefaultReplication: "002", Collections: map[string]wire.Usage{"": {Bytes: 40}}}
	for i := range machines * disks {
		s := wire.ServerOverview{Address: fmt.Sprint("m", i/disks, ":", i), Machine: fmt.Sprint("m", i/disks),
			Disks: []wire.Disk{{Dir: fmt.Sprint("/d", i), TotalBytes: 120, SpareBytes: 100}}}
		s.Bytes = 20
		o.Servers = append(o.Servers, s)
	}
	return o
}

func TestSpaceWithShards(t *testing.T) {
	for want, c := range map[string]struct{ machines, disks, data int }{
		"About 680 B more fit with 6+2. The stored 40 B are on disks of 960 B.":      {1, 8, 6},
		"About 440 B more fit with 4+2. The stored 40 B are on disks of 720 B.":      {3, 2, 4},
		"About 200 B more fit with 3 copies. The stored 40 B are on disks of 720 B.": {1, 6, 0},
	} {
		o := onDisks(c.machines, c.disks)
		o.DataShards, o.ParityShards = c.data, 2
		if got := SpaceOf(o); got.String() != want {
			t.Errorf("got %s, want %s", &got, want)
		}
	}
}

func TestSpaceNamesNoSchemeThatLacksDisks(t *testing.T) {
	o := onDisks(1, 4)
	o.DataShards, o.ParityShards, o.Space = 3, 1, &wire.Space{UsableBytes: 90}
	o.Servers[0].Disks[0].State = "failed"
	if got := SpaceOf(o); !strings.HasPrefix(got.String(), "About 90 B more fit on the disks that work.") {
		t.Error(&got)
	}
}

func TestNotesOnLosses(t *testing.T) {
	database := []wire.StoreStatus{{UsedBy: []string{"a:1"}}}
	for _, c := range []struct {
		machines, disks, losses int
		weaker                  []string
		stores                  []wire.StoreStatus
		want                    string
	}{
		{1, 5, 0, nil, database, ""},
		{3, 2, 1, nil, nil, ""},
		{1, 6, 2, nil, nil, ""},
		{1, 6, 1, nil, nil, "weed disk survive 2"},
		{1, 6, 2, []string{"", "logs"}, nil, "survives less: (default), logs."},
		{1, 6, 2, nil, database, "in a database"},
		{1, 6, 2, nil, []wire.StoreStatus{{Paused: true}}, "rules are paused"},
	} {
		o := onDisks(c.machines, c.disks)
		o.Survive.Losses, o.Weaker = c.losses, c.weaker
		if got := strings.Join(Notes(o, c.stores, spelling.Style{}), " "); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestMarginOfFiveCopiesOfTheMetadata(t *testing.T) {
	for degraded, want := range map[string]int{
		"": 2,
		"a:1 " + strings.Repeat("x", wire.MaxStoreText-4):        0, // an older filer has cut off the other copies
		"a:1 has lost its directory: mount the disk, or restart": 1,
		"a:1 is catching up, [::1]:2 has a damaged copy":         0,
		"only 5 of 6 peers have joined":                          1,
	} {
		if got := storeMargins([]wire.StoreStatus{{UsedBy: []string{"a:3"}, Copies: 5, Degraded: degraded}}, "disk"); got[0].Losses != want {
			t.Errorf("%q: %+v", degraded, got)
		}
	}
}

func TestMarginCountsUnsoundCopiesAndNotWords(t *testing.T) {
	s := wire.StoreStatus{UsedBy: []string{"a:3"}, Copies: 5, Degraded: "a:1 has a failed disk …", Unsound: []string{"a:1", "a:2"}}
	if got := storeMargins([]wire.StoreStatus{s}, "disk"); got[0].Losses != 0 {
		t.Errorf("%+v", got)
	}
}
