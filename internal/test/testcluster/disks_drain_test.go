//go:build integration

package testcluster_test

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// TestDisksAreAllDrainedAndWiped takes "can be unmounted" at its word, for all disks with which the store has begun.
func TestDisksAreAllDrainedAndWiped(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 3)
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	if tool := testcluster.Start(t, "backup", "-all", "-to="+t.TempDir(), "-master="+m.at.Addr, "-secretFile="+c.secret); tool.Wait() != 0 {
		t.Fatal(tool.Log())
	}
	m.Term()

	c.start(m, 6)
	c.awaitWhole(m.seats()...)
	for n := 1; n <= 3; n++ {
		c.must(c.weed(m, "disk drain "+m.disk(n), 0, "can be unmounted"))
	}
	c.must(os.Rename(m.disk(1), m.dir+"/unmounted"))
	c.awaitWeed(m, "status", 1, "The drained disk of", "weed disk replace")
	c.awaitWeed(m, "disk forget "+m.disk(1), 1, "nothing is lost")
	m.Kill()
	for n := 1; n <= 3; n++ {
		c.must(os.RemoveAll(m.disk(n)))
	}
	c.awaitMembers(m, 4, 5, 6)
	for n := 4; n <= 6; n++ {
		for _, name := range []string{"backup.json", "stores.json", "owners.json", "gateway", "extents"} {
			c.seatFile(m, n, "master/"+name)
		}
	}

	c.start(m, 6, "-disks="+m.dir+"/d{4...6}")
	c.wantObjects(m.s3, "/first")
	c.awaitWeed(m, "status", 1, "The drained disk of", "weed disk forget")
	for n := 1; n <= 3; n++ {
		c.awaitWeed(m, "disk forget "+m.disk(n), 1, "nothing is lost")
		c.awaitShell(m, "disk.forget -yes "+m.disk(n), "is given up")
	}
	c.putObjects(m.s3, "/second")
	c.awaitWhole(m.seats()...)
	c.awaitWeed(m, "status", 0, "weed backup -verify")
}

func TestDisksHaveNoPlaceForADrainedSeat(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 4)
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	c.must(c.weed(m, "disk drain "+m.disk(4), 0, "can be unmounted"))

	c.awaitShell(m, "volume.grow -count=8")

	// The only disk without a seat may be wiped at any moment.
	c.must(c.weed(m, "disk drain -dryRun "+m.disk(1), 1, "no other disk can take"))
	c.must(c.weed(m, "disk drain "+m.disk(1), 1, "The blobs are being moved, but no other disk", "Its blobs have moved", "no other disk can take"))
	c.awaitShell(m, "disk.list", m.disk(1)+" 0 0", "draining, still needed for a master")
	if out, _ := c.shell(m, "disk.forget "+m.disk(1)); strings.Contains(out, "nothing is lost") {
		t.Error(out)
	}
	c.awaitMembers(m, 1, 2, 3)

	c.awaitShell(m, "disk.drain -undo "+m.disk(4))
	c.awaitMembers(m, 2, 3, 4)
	c.awaitShell(m, "disk.drain "+m.disk(1), "can be unmounted")
	c.wantObjects(m.s3, "/first")
}

func TestDisksOfAClusterAreDrained(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 3)
	for _, m := range c.all {
		c.start(m, 2, "-peers="+c.peers(), "-secretFile="+c.secret)
	}
	m := c.all[0]
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.at.Addr, c.all[1].at.Addr, c.all[2].at.Addr)
	c.awaitMembers(m, 1)
	c.must(c.weed(m, "disk drain "+m.disk(1), 0, "can be unmounted"))
	c.seatFile(m, 2, "filer/filer.db")

	var layout struct{ Layout struct{ Machine string } }
	text, err := os.ReadFile(m.disk(2) + "/.weed.machine")
	c.must(errors.Join(err, json.Unmarshal(text, &layout)))
	c.must(c.weed(m, "disk drain "+layout.Layout.Machine, 0, "cluster.remove "+m.at.Addr))
}
