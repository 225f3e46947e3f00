//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/security/secret"
	"weed/internal/test/freeport"
	"weed/internal/test/testcluster"
)

// diskMachines are machines with -disks. The dir of each has its disks d1, d2 and so on.
type diskMachines struct{ *machines }

func newDiskMachines(t *testing.T, n int) diskMachines {
	t.Helper()
	c := diskMachines{newMachines(t, n, func() testcluster.Place {
		return testcluster.Place{Addr: fmt.Sprint("127.0.0.1:", freeport.Ports(t, 6))}
	})}
	for _, m := range c.all {
		m.volume = fmt.Sprint("127.0.0.1:", freeport.Ports(t, 6))
	}
	return c
}

func (m *machine) disk(n int) string { return filepath.Join(m.dir, fmt.Sprint("d", n)) }

// start starts a machine with so many disks. A later flag overrides an earlier one.
func (c diskMachines) start(m *machine, disks int, flags ...string) {
	c.t.Helper()
	c.alone(m, append([]string{"-dir=" + c.t.TempDir(), fmt.Sprintf("-disks=%s/d{1...%d}", m.dir, disks), "-disks.sameDevice", "-s3.config=" + c.identities,
		"-master.repairDelay=2s"}, flags...)...)
}

// useOwnSecret gives the tools the secret that a machine has created.
func (c diskMachines) useOwnSecret(dir string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, "there is a secret", func() error {
		own, err := secret.Read(filepath.Join(dir, "cluster.secret"))
		if err != nil {
			return err
		}
		c.secret = filepath.Join(c.t.TempDir(), "cluster.secret")
		return secret.Write(c.secret, own)
	})
}

// awaitShell repeats a command until it succeeds, and its output has all texts.
func (c diskMachines) awaitShell(m *machine, command string, texts ...string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, command, func() error {
		out, code := c.shell(m, command)
		if squeezed := strings.Join(strings.Fields(out), " "); code != 0 || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(squeezed, text) }) {
			return fmt.Errorf("exit code %d, and not all of %q:\n%s", code, texts, out)
		}
		return nil
	})
}

// awaitWhole waits until all masters and copies of the metadata vote, and all volumes have their copies.
func (c diskMachines) awaitWhole(masters ...string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, "the store is whole", func() error {
		for _, master := range masters {
			// A master that is killed while a disk blocks it keeps its connections open. A request on one of them must not take all the time.
			if err := testcluster.DoWithin(testcluster.Patience/4, http.MethodGet, "http://"+master+"/cluster/synced", "").Want(http.StatusOK); err != nil {
				return fmt.Errorf("%s: %w", master, err)
			}
		}
		return nil
	})
}

// seats returns the addresses of the masters of a machine without peers.
func (m *machine) seats() []string { return m.firstSeats(3) }

func (m *machine) firstSeats(count int) (all []string) {
	var port int
	_, _ = fmt.Sscan(portIn(m.at.Addr), &port)
	for seat := 1; seat <= count; seat++ {
		all = append(all, fmt.Sprint("127.0.0.1:", port+seat))
	}
	return all
}

// volumeServer returns the address of the volume server of a disk, in a list that has no gaps.
func (m *machine) volumeServer(n int) string {
	var port int
	_, _ = fmt.Sscan(portIn(m.volume), &port)
	return fmt.Sprint("127.0.0.1:", port+n-1)
}

// awaitMembers waits until exactly the disks with some numbers have a directory of a master and the metadata, and each has one.
func (c diskMachines) awaitMembers(m *machine, numbers ...int) {
	c.t.Helper()
	testcluster.WaitFor(c.t, fmt.Sprint("the metadata is on the disks ", numbers), func() error {
		found, _ := filepath.Glob(filepath.Join(m.dir, "d?", "member-*"))
		if !slices.EqualFunc(found, numbers, func(dir string, n int) bool { return filepath.Dir(dir) == m.disk(n) }) {
			return fmt.Errorf("there are %v", found)
		}
		return nil
	})
}

func (c diskMachines) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// unplug leaves a path that can't be used, as a dead disk does.
func (c diskMachines) unplug(m *machine, n int) (plug func()) {
	away := filepath.Join(c.t.TempDir(), "away")
	c.must(errors.Join(os.Rename(m.disk(n), away), os.WriteFile(m.disk(n), nil, 0o600)))
	return func() { c.must(errors.Join(os.RemoveAll(m.disk(n)), os.Rename(away, m.disk(n)))) }
}

func (c diskMachines) mountEmpty(m *machine, n int) {
	c.must(errors.Join(os.Remove(m.disk(n)), os.Mkdir(m.disk(n), 0o755)))
}

// TestDisksOfOneMachine follows docs/reference/disks.md: one disk after the other is lost, while the server runs and at its start.
func TestDisksOfOneMachine(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 4)
	c.useOwnSecret(m.disk(4))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	c.awaitMembers(m, 1, 2, 3)

	plug := c.unplug(m, 1)
	c.putObjects(m.s3, "/second")
	c.wantObjects(m.s3, "/first")
	c.awaitMembers(m, 2, 3, 4)
	c.awaitWhole(m.seats()...)
	c.putObjects(m.s3, "/third")

	// The first disk comes back with old data, and the second is dead. The order of the list has changed.
	if code := m.Term(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	plug()
	c.unplug(m, 2)
	m.Restart("-disks=" + strings.Join([]string{m.disk(4), m.disk(3), m.disk(2), m.disk(1)}, ","))
	for _, bucket := range []string{"/first", "/second", "/third"} {
		c.wantObjects(m.s3, bucket)
	}
	c.awaitShell(m, "disk.list", m.disk(2)+" - - - - - failed")
	c.awaitWeed(m, "status", 2, "Command: weed disk replace "+m.disk(2), m.disk(2)+" failed", m.disk(3)+" ok")
	c.awaitPage(m, "/ui/", "<code>weed disk replace "+m.disk(2)+"</code>", "<summary>Details</summary>")
	c.awaitPage(m, "/ui/disks", "Machine 127.0.0.1", "3 of 4 disks ok", "add its directory to -disks")
	if page := c.awaitPage(m, "/ui/servers", "3 of 4 disks ok"); strings.Contains(page, "weed volume") || strings.Contains(page, m.volumeServer(3)) {
		t.Errorf("Servers shows the disks of a machine as servers:\n%s", page)
	}
	c.awaitMembers(m, 1, 3, 4)
	c.mountEmpty(m, 2)
	c.awaitWeed(m, "status", 2, "If the new disk is mounted there")
	c.awaitShell(m, "disk.replace "+m.disk(2), "is in service")
	c.awaitWhole(m.seats()...)

	// A disk is replaced below its running volume server and its master. One command is enough, and the machine accepts the disk itself.
	c.unplug(m, 3)
	c.mountEmpty(m, 3)
	if out, code := c.shell(m, "disk.replace "+m.disk(3)); code != 0 || !strings.Contains(out, "is in service") {
		t.Fatalf("exit code %d:\n%s", code, out)
	}
	if _, err := secret.Read(filepath.Join(m.disk(3), "cluster.secret")); err != nil {
		t.Errorf("the new disk lacks the secret: %v", err)
	}
	c.awaitShell(m, "disk.replace "+m.disk(3), "is in service already")
	c.awaitWhole(m.seats()...)
	for _, bucket := range []string{"/first", "/second", "/third"} {
		c.wantObjects(m.s3, bucket)
	}
	c.awaitClean(m)
	m.Kill() // it returns when the children have closed their output
}

// TestDisksNeverBeginAgain loses more disks than the store survives.
func TestDisksNeverBeginAgain(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 4)
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	m.Term()
	recoverDisks := func() *testcluster.Process {
		return testcluster.Start(t, "recover", "-yes", "-disks="+m.dir+"/d{1...4}")
	}
	c.refused(&machine{Process: recoverDisks()}, "no recovery is needed")

	// Empty disks are in the places of all three that hold the metadata.
	var plugs []func()
	for n := 1; n <= 3; n++ {
		plugs = append(plugs, c.unplug(m, n))
		c.mountEmpty(m, n)
	}
	m.Restart()
	testcluster.WaitFor(t, "the master's port says what is wrong", func() error {
		if a := testcluster.Do(http.MethodGet, "http://"+m.at.Addr+"/readyz", ""); a.Status != http.StatusServiceUnavailable || !strings.Contains(string(a.Body), "no master runs") {
			return fmt.Errorf("%d %s", a.Status, a.Body)
		}
		if !strings.Contains(m.Log(), "see weed help recover") {
			return errors.New("the log gives no advice")
		}
		return nil
	})
	m.Term()
	c.awaitMembers(m)

	// Only one of them can be saved.
	plugs[1]()
	if tool := recoverDisks(); tool.Wait() != 0 {
		t.Fatal(tool.Log())
	}
	m.Restart()
	// Two disks are lost, so any blob may be. Even a small object has a blob if it was written before all copies of the metadata were known.
	for key, content := range someObjects {
		testcluster.WaitFor(t, key+" is known", func() error {
			a := s3Do(m.s3, http.MethodHead, "/first"+key, "")
			if got := a.Header.Get("Content-Length"); a.Status == http.StatusOK && got != fmt.Sprint(len(content)) {
				t.Fatalf("%s has %s bytes", key, got)
			}
			return a.Want(http.StatusOK)
		})
	}
	c.putObjects(m.s3, "/second")
	testcluster.WaitFor(t, "the metadata has three copies again", func() error {
		if votes := strings.Count(m.get("/metrics"), "weed_metadata_member_votes{"); votes != 3 {
			return fmt.Errorf("%d members", votes)
		}
		return nil
	})
}

func TestDisksThatAreRefused(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.must(os.Mkdir(m.dir, 0o755))
	for advice, flags := range map[string][]string{
		"one machine needs 3 disks":          {"-disks=" + m.dir + "/d{1...2}"},
		"would be lost together":             {"-disks.sameDevice=false"},
		"002 needs 4 disks":                  {"-master.defaultReplication=002"},
		"write it with three dots":           {"-disks=" + m.dir + "/d{1..4}"},
		"does not go together with -disks":   {"-filer.dir=" + m.dir + "/meta"},
		"only weed server -disks takes rang": {"-disks=", "-disks.sameDevice=false", "-dir=" + m.dir + "/d{1...4}"},
		"-survive=2 needs 5 disks":           {"-survive=2"},
		"give 1 or 2, not 3":                 {"-survive=3"},
		"leave -master.defaultReplication":   {"-survive=2", "-disks=" + m.dir + "/d{1...5}", "-master.defaultReplication=001"},
		"leave -erasure out":                 {"-survive=2", "-disks=" + m.dir + "/d{1...5}", "-erasure=3+1"},
		"needs 5 in -peers":                  {"-survive=2", "-secretFile=" + c.secret, "-peers=" + strings.Join(append(m.firstSeats(2), m.at.Addr), ",")},
		"-survive needs -disks":              {"-survive=1", "-disks=", "-disks.sameDevice=false"},
		"-disks.metadata needs -disks":       {"-disks.metadata=" + m.dir + "/ssd", "-disks=", "-disks.sameDevice=false"},
		"choose a port that is further":      {"-s3.port=" + portIn(m.seats()[1])},
	} {
		c.start(m, 3, flags...)
		if c.refused(m, advice); len(sumsOf(t, m.dir)) > 0 {
			t.Fatalf("%v has written files", flags)
		}
	}
}

// TestDisksGrow converts a store with two directories, and then makes three machines of it.
func TestDisksGrow(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 3)
	first := c.all[0]
	withDir := []string{"-dir=" + first.disk(2) + "," + first.disk(1), "-s3.config=" + c.identities}
	c.alone(first, withDir...)
	c.useOwnSecret(first.disk(2))
	c.putObjects(first.s3, "/old")
	first.Term()

	before := sumsOf(t, first.dir)
	c.start(first, 3, "-disks="+first.dir+"/d{2...4}")
	if c.refused(first, "also had the directory "+first.disk(1)); !maps.Equal(before, sumsOf(t, first.dir)) {
		t.Error("a conversion that was refused has changed files")
	}
	// A release that keeps no list of its directories.
	c.must(errors.Join(os.Remove(filepath.Join(first.disk(1), ".weed.disk")), os.Remove(filepath.Join(first.disk(2), ".weed.disk"))))
	c.start(first, 3, "-disks="+first.dir+"/d{2...4}")
	c.refused(first, "of the server's volumes")
	c.start(first, 3)
	c.wantObjects(first.s3, "/old")
	c.awaitShell(first, "volume.copies -replication=001")
	c.awaitWhole(first.seats()...)
	first.Term()
	c.alone(first, withDir...)
	c.refused(first, "give -disks with all its disks")

	// Fifteen processes that start at once delay each other's elections on a busy machine. So each machine, and each stage of the growth, gets
	// a wait of its own.
	for i, m := range c.all {
		c.start(m, 3-min(i, 1), "-peers="+c.peers(), "-secretFile="+c.secret)
		c.wantObjects(m.s3, "/old")
	}
	testcluster.WaitFor(t, "the first machine has one copy of the metadata", func() error {
		if left, _ := filepath.Glob(filepath.Join(first.dir, "d?", "member-*")); len(left) > 0 {
			return fmt.Errorf("there are %v", left)
		}
		return nil
	})
	c.awaitWhole(c.all[0].at.Addr, c.all[1].at.Addr, c.all[2].at.Addr)
	c.awaitWell()

	// A member moves to the other disk of its machine, and then the first machine is lost.
	second := c.all[1]
	c.awaitMembers(second, 1)
	plug := c.unplug(second, 1)
	c.awaitMembers(second, 2)
	c.awaitWhole(c.all[0].at.Addr, c.all[1].at.Addr, c.all[2].at.Addr)
	c.putObjects(second.s3, "/new")

	// The machine starts with only its old disk, which believes that it has the member.
	second.Term()
	plug()
	c.unplug(second, 2)
	second.Restart()
	testcluster.WaitFor(t, "the old member is retired", func() error {
		if !strings.Contains(second.Log(), "never votes again") {
			return errors.New("the log does not say so")
		}
		return nil
	})
	c.awaitWhole(c.all[0].at.Addr, c.all[1].at.Addr, c.all[2].at.Addr)
	first.Kill()
	c.wantObjects(second.s3, "/old")
	c.wantObjects(c.all[2].s3, "/new")
}
