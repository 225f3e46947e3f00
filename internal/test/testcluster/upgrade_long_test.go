//go:build integration && long

package testcluster_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"weed/internal/test/pgtest"
	"weed/internal/test/testcluster"
)

// release030 is the last release that knows only the first format of the metadata.
const release030 = "0.3.0"

func TestUpgradeFromRelease070(t *testing.T) { upgradeWithStripes(t, "0.7.0") }

func TestRelease070OpensANewStore(t *testing.T) { opensANewStore(t, "0.7.0") }

// Masters of 0.7.0 exchange these files over routes that later releases keep only for them.
func TestMastersShareTheirFilesWithRelease070(t *testing.T) { shareMasterFiles(t, "0.7.0") }

func TestUpgradeFromRelease060(t *testing.T) { upgradeFrom(t, "0.6.0", 2) }

func TestRelease060RefusesANewStore(t *testing.T) { refusesANewStore(t, "0.6.0") }

func TestUpgradeFromRelease050(t *testing.T) { upgradeFrom(t, "0.5.0", 2) }

func TestRelease050RefusesANewStore(t *testing.T) { refusesANewStore(t, "0.5.0") }

func TestUpgradeFromRelease040(t *testing.T) { upgradeFrom(t, "0.4.0", 1) }

func TestRelease040RefusesANewStore(t *testing.T) { refusesANewStore(t, "0.4.0") }

// upgradeFrom follows docs/reference/upgrade.md with three machines under load, until the release is locked out.
// The release creates its stores with the given format.
func upgradeFrom(t *testing.T, release string, format uint32) {
	t.Parallel()
	r := startRolling(t, released(t, release))
	c, first, last := r.c, r.c.all[0], r.c.all[2]
	saved, backup := r.versions(), c.backUp(first)
	r.mix(func() { c.wantFormat(first, format) })
	c.wantRefusedUpgrade(first, "runs an older release")
	r.restart(last, nil)
	c.wantFormat(last, format)
	c.awaitShell(first, "store.upgrade -yes", "has format 4")
	r.awaitProgress()
	r.finish()
	wantVersions(t, last.s3, r.acked)
	wantAnswer(t, s3Do(first.s3, http.MethodPut, "/vault/raised", "1", withNewFields...), http.StatusOK, "")
	wantNewFields(t, last.s3)
	last.Term()
	last.at.Wrap = r.old
	c.join(last)
	c.refused(last, "its format is 7")

	twin, restored := c.restoreAlone(backup)
	wantVersions(t, restored.s3, saved)
	twin.wantFormat(restored, format)
}

// refusesANewStore starts a release on a store that this tree has created. The attempt must do no harm.
func refusesANewStore(t *testing.T, release string) {
	t.Parallel()
	old, c := released(t, release), freeMachines(t, 1)
	m, flags := c.all[0], []string{"-secretFile=" + c.secret, "-s3.config=" + c.identities}
	c.alone(m, flags...)
	publish(t, m.s3)
	c.putObjects(m.s3, "/photos")
	m.Term()
	m.at.Wrap = old
	c.alone(m, flags...)
	c.refused(m, "its format is 7")
	m.at.Wrap = nil
	c.alone(m, flags...)
	c.wantObjects(m.s3, "/photos")
	wantAnswer(t, s3Do(m.s3, http.MethodGet, "/blog?website", ""), http.StatusOK, "")
}

func (c *machines) wantRefusedUpgrade(m *machine, why string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, "store.upgrade is refused", func() error {
		printed, code := c.shell(m, "store.upgrade -yes")
		if code == 0 {
			c.t.Fatalf("store.upgrade has worked beside an older release: %s", printed)
		}
		if !strings.Contains(printed, why) {
			return errors.New(printed)
		}
		return nil
	})
}

// TestRelease030OpensWhatWasRestoredIntoANewStore goes back after a restore of its own backup.
func TestRelease030OpensWhatWasRestoredIntoANewStore(t *testing.T) {
	old := released(t, release030)
	s, c := thaw(t, "0.3.0/cluster", freeMachines(t, 1))
	s.restoreIntoRunning(c)
	m := c.all[0]
	m.Term()
	m.at.Wrap, m.at.Program = old, nil // a release has no seam for the clock of the freeze
	c.alone(m, "-secretFile="+c.secret)
	s.checkVault()
}

// TestFirstStartBesideRelease030 founds a cluster with one older machine, which must not be locked out.
func TestFirstStartBesideRelease030(t *testing.T) {
	old, c := released(t, release030), freeMachines(t, 3)
	c.all[2].at.Wrap = old
	for _, m := range c.all {
		c.join(m)
	}
	c.putObjects(c.all[0].s3, "/photos")
	c.wantObjects(c.all[2].s3, "/photos")
	c.wantFormat(c.all[0], 1)
}

// TestUpgradeFromRelease030 follows docs/reference/upgrade.md with three machines under load.
func TestUpgradeFromRelease030(t *testing.T) {
	old := released(t, release030)
	load := startRolling(t, old)
	c, first, last := load.c, load.c.all[0], load.c.all[2]
	saved, backup := load.versions(), c.backUp(first)
	load.mix(func() {
		if first.at.Wrap == nil {
			c.wantRefusedUpgrade(first, "runs an older release")
		}
	})
	load.restart(last, nil)
	c.awaitShell(first, "store.upgrade -yes", "has format 4")
	load.awaitProgress()
	load.finish()
	t.Logf("%d versions were acknowledged", len(load.acked))
	wantVersions(t, last.s3, load.acked)
	wantAnswer(t, s3Do(first.s3, http.MethodPut, "/vault/raised", "1", withNewFields...), http.StatusOK, "")
	wantNewFields(t, last.s3)

	t.Log("0.3.0 is locked out, with its directory and with an empty one")
	last.Term()
	last.at.Wrap = old
	c.join(last)
	c.refused(last, "its format is 7")
	c.wipe(last)
	c.join(last)
	last.awaitLog(t, "store.upgrade has raised the format")
	last.Kill()

	t.Log("the backup of 0.3.0 is restored")
	twin, restored := c.restoreAlone(backup)
	wantVersions(t, restored.s3, saved)

	t.Log("a backup of a raised store keeps the fields, and locks 0.3.0 out")
	twin.awaitShell(restored, "store.upgrade -yes", "has format 4")
	testcluster.WaitFor(t, "an object is stored", func() error {
		return s3Do(restored.s3, http.MethodPut, "/vault/raised", "1", withNewFields...).Want(http.StatusOK)
	})
	twin, restored = c.restoreAlone(c.backUp(restored))
	wantVersions(t, restored.s3, []ackedVersion{{target: "/vault/raised", content: "1"}})
	wantNewFields(t, restored.s3)
	restored.Term()
	restored.at.Wrap = old
	twin.alone(restored, "-secretFile="+c.secret)
	twin.refused(restored, "its format is 7")
}

// TestPostgresBesideRelease030 raises a store while a gateway of 0.3.0 hangs, and so is not seen.
func TestPostgresBesideRelease030(t *testing.T) {
	old := released(t, release030)
	database := pgtest.Start(t, "fsync=off")
	c := newMachines(t, 2, func() testcluster.Place { return testcluster.FreePlace(t) })
	current, gateway := c.all[0], c.all[1]
	shared := []string{"-secretFile=" + c.secret}
	flags := append([]string{"-filer.postgres=" + database.URL("postgres"), "-s3.config=" + c.identities}, shared...)
	current.at.Wrap = old
	c.alone(current, flags...)
	testcluster.WaitFor(t, "the bucket is created", func() error { return s3Do(current.s3, http.MethodPut, "/vault", "").Want(http.StatusOK) })
	current.Term()
	current.at.Wrap = nil
	c.alone(current, flags...)
	gateway.at.Wrap = old
	gateway.Process = testcluster.StartAt(t, gateway.at, append([]string{"s3", "-master=" + current.at.Addr, "-port=" + portIn(gateway.s3),
		"-postgres=" + database.URL("postgres"), "-config=" + c.identities}, shared...)...)
	testcluster.WaitFor(t, "an object is stored", func() error {
		return s3Do(current.s3, http.MethodPut, "/vault/k", "1", withNewFields...).Want(http.StatusOK)
	})
	wantVersions(t, gateway.s3, []ackedVersion{{target: "/vault/k", content: "1"}})
	c.wantRefusedUpgrade(current, "of an older release have used this database")

	gateway.Pause()
	c.awaitShell(current, "store.upgrade -yes", "has format 4")
	gateway.Resume()
	wantAnswer(t, s3Do(gateway.s3, http.MethodPut, "/vault/k", "2"), http.StatusServiceUnavailable, "")
	gateway.awaitLog(t, "the tables have version 3")
	wantVersions(t, current.s3, []ackedVersion{{target: "/vault/k", content: "1"}})
}
