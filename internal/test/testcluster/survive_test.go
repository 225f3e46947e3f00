//go:build integration

package testcluster_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/releases"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// awaitMargin waits until the store has so many masters in sync, and every volume survives the loss of so many disks.
func (c diskMachines) awaitMargin(m *machine, losses int) {
	c.t.Helper()
	seats := m.firstSeats(2*losses + 1)
	testcluster.WaitFor(c.t, fmt.Sprint("any ", losses, " disks may fail"), func() error {
		var o wire.Overview
		var synced wire.Synced
		page := m.get(wire.PathOverview)
		if err := errors.Join(json.Unmarshal([]byte(page), &o), json.Unmarshal([]byte(m.get("/cluster/synced")), &synced)); err != nil {
			return err
		}
		if s := o.Survival; s == nil || s.Partial || s.Unreadable > 0 || slices.IndexFunc(s.Disks, func(n int) bool { return n > 0 }) < losses {
			return fmt.Errorf("the volumes survive %+v: %.2000s", s, page)
		}
		if votes := strings.Count(m.get("/metrics"), "weed_metadata_member_votes{"); max(synced.Masters, 3) != len(seats) || votes != len(seats) {
			return fmt.Errorf("%d masters, and %d copies of the metadata", synced.Masters, votes)
		}
		return nil
	})
	c.awaitWhole(seats...)
}

// awaitLayout waits until the layout on a disk has a text so many times.
func (c diskMachines) awaitLayout(dir, text string, times int) {
	c.t.Helper()
	testcluster.WaitFor(c.t, fmt.Sprint("the layout has ", text), func() error {
		if layout, _ := os.ReadFile(filepath.Join(dir, ".weed.machine")); strings.Count(string(layout), text) != times {
			return errors.New(string(layout))
		}
		return nil
	})
}

func TestSurviveIsRaised(t *testing.T) { raiseSurvive(t, releases.Last, servesTheRaisedStore) }

func servesTheRaisedStore(c diskMachines, m *machine) {
	c.wantObjects(m.s3, "/without")
	m.Term()
}

// raiseSurvive gives a store of a release five seats and a second parity shard, and then takes two disks at once.
// wentBack judges that release after it was started on the raised store, and leaves it stopped.
func raiseSurvive(t *testing.T, release string, wentBack func(diskMachines, *machine)) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	old := released(t, release)
	m.at.Wrap = old
	c.start(m, 5, "-erasure=auto", "-erasure.after=2s")
	m.at.Wrap = nil // for the shell
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/coded")
	c.awaitWhole(m.seats()...)
	c.awaitShell(m, "erasure.status", "3+1")
	m.Term()

	c.start(m, 5, "-survive=1")
	c.putObjects(m.s3, "/fresh")
	c.awaitShell(m, "store.survive 1", "already")
	c.awaitShell(m, "store.survive 2", "will survive the loss of 2 disks")
	c.awaitMargin(m, 2)
	c.awaitLayout(m.disk(5), `"settled"`, 5)
	c.putObjects(m.s3, "/raised")
	plugs := []func(){c.unplug(m, 1), c.unplug(m, 2)}
	c.putObjects(m.s3, "/without")
	for _, bucket := range []string{"/coded", "/fresh", "/raised", "/without"} {
		c.wantObjects(m.s3, bucket)
	}
	m.Term()
	for _, plug := range plugs {
		plug()
	}

	m.at.Wrap = old
	c.start(m, 5)
	wentBack(c, m)
	m.at.Wrap = nil
	c.start(m, 5, "-secretFile="+c.secret, "-peers="+strings.Join(append(m.firstSeats(2), m.at.Addr), ","))
	c.refused(m, "3 machines can't survive the loss of two")
	c.start(m, 5, "-survive=1")
	c.awaitMargin(m, 2) // the record wins
	c.wantObjects(m.s3, "/without")
	if out, code := c.shell(m, "store.survive 1"); code == 0 || !strings.Contains(out, "-yes") {
		t.Errorf("the number is lowered without a question: exit code %d:\n%s", code, out)
	}
	c.awaitShell(m, "store.survive -yes 1")
	c.awaitMargin(m, 1)
	c.awaitMembers(m, 1, 2, 3)
	c.wantObjects(m.s3, "/raised")
}

// Two disks return as snapshots from the time with three seats. They are a majority of the voters that they remember.
func TestSeatsThatRememberThreeVoters(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m, snapshots := c.all[0], t.TempDir()
	c.start(m, 5)
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/before")
	c.awaitWhole(m.seats()...)
	m.Term()
	c.must(exec.Command("cp", "-a", m.disk(1), m.disk(2), snapshots).Run())

	m.Restart("-survive=2")
	c.awaitMargin(m, 2)
	c.awaitLayout(m.disk(5), `"settled"`, 5)
	c.putObjects(m.s3, "/after")
	m.Term()
	for n := 1; n <= 2; n++ {
		c.must(errors.Join(os.RemoveAll(m.disk(n)), os.Rename(filepath.Join(snapshots, filepath.Base(m.disk(n))), m.disk(n))))
	}
	m.Restart()
	c.wantObjects(m.s3, "/after")
	c.awaitMargin(m, 2)
	c.wantObjects(m.s3, "/before")
	if renewed := strings.Count(m.Log(), "a disk has an older state than it had before"); renewed != 2 {
		t.Errorf("%d seats were renewed", renewed)
	}
}

// The metadata of a running store moves to an SSD, and leads from there. The SSD then fails like any disk.
func TestMetadataOnAnSSD(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 3)
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/before")
	c.awaitWhole(m.seats()...)
	m.Term()

	const ssd = 9
	c.must(os.Mkdir(m.disk(ssd), 0o755))
	m.Restart("-disks.metadata=" + m.disk(ssd))
	c.putObjects(m.s3, "/during")
	c.awaitMembers(m, 2, 3, ssd)
	testcluster.WaitFor(t, "the copy on the SSD leads", func() error {
		if !strings.Contains(string(testcluster.Do(http.MethodGet, "http://"+m.seats()[0]+"/metrics", "", s3Login).Body), "\nweed_metadata_leader 1") {
			return errors.New("it follows")
		}
		return nil
	})
	c.awaitShell(m, "disk.list", m.disk(ssd), "holds a copy of the metadata")
	c.putObjects(m.s3, "/after")
	if volumes, _ := filepath.Glob(filepath.Join(m.disk(ssd), "*.dat")); len(volumes) > 0 {
		t.Errorf("the SSD has %q", volumes)
	}
	c.awaitWhole(m.seats()...)

	c.unplug(m, ssd)
	for _, bucket := range []string{"/before", "/during", "/after"} {
		c.wantObjects(m.s3, bucket)
	}
	c.awaitMembers(m, 1, 2, 3)
	c.awaitShell(m, "disk.list", m.disk(ssd)+" - - - - - failed")
}
