//go:build integration

package testcluster_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/security/secret"
	"weed/internal/test/testcluster"
)

// seatFile returns the path of a file of the one seat that a disk has.
func (c diskMachines) seatFile(m *machine, n int, name string) string {
	c.t.Helper()
	found, _ := filepath.Glob(filepath.Join(m.disk(n), "member-*", name))
	if len(found) != 1 {
		c.t.Fatalf("disk %d has %q", n, found)
	}
	return found[0]
}

// damageMetadata flips a bit in both header pages of the metadata on a disk.
func (c diskMachines) damageMetadata(m *machine, n int) {
	c.t.Helper()
	const magic = 16 // its offset in each page
	name := c.seatFile(m, n, "filer/filer.db")
	image, err := os.ReadFile(name)
	c.must(err)
	image[magic] ^= 1
	image[os.Getpagesize()+magic] ^= 1
	c.must(os.WriteFile(name, image, 0o644))
}

// TestDisksHaveTwoFaults: one copy of the metadata is damaged, and the disk of another is mounted late. The masters have a leader all the time.
func TestDisksHaveTwoFaults(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 4)
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	m.Term()

	// The operator is also changing the secret. The encrypted objects need the old line.
	old, err := secret.Read(c.secret)
	c.must(err)
	lines := secret.New().Text() + "\n" + old.Text() + "\n"
	for n := 1; n <= 4; n++ {
		c.must(os.WriteFile(filepath.Join(m.disk(n), "cluster.secret"), []byte(lines), 0o600))
	}
	c.damageMetadata(m, 2)
	plug := c.unplug(m, 1)
	m.Restart()
	testcluster.WaitFor(t, "the seat waits for its disk", func() error {
		if moved, _ := filepath.Glob(filepath.Join(m.disk(4), "member-*")); len(moved) > 0 {
			t.Fatal("the seat has moved, although only one copy of the metadata is left")
		}
		if !strings.Contains(m.Log(), "the metadata would have no leader") {
			return errors.New("the log does not say so")
		}
		return nil
	})
	plug()
	c.wantObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	m.Term()

	// All three seats can be read. Only one has the metadata, and that one has lost its master's state.
	c.damageMetadata(m, 1)
	c.damageMetadata(m, 2)
	c.must(os.RemoveAll(c.seatFile(m, 3, "master")))
	if tool := testcluster.Start(t, "recover", "-yes", "-disks="+m.dir+"/d{1...4}"); tool.Wait() != 0 {
		t.Fatal(tool.Log())
	}
	m.Restart()
	c.wantObjects(m.s3, "/first")
	c.putObjects(m.s3, "/second")
	c.awaitWhole(m.seats()...)
	if kept, _ := os.ReadFile(filepath.Join(m.disk(1), "cluster.secret")); string(kept) != lines {
		t.Error("the secret has lost a line")
	}
}

// TestDisksLoseOneFromTheMiddle: the later volume servers get other ports, while the master of the removed disk is missing.
func TestDisksLoseOneFromTheMiddle(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 4)
	c.useOwnSecret(m.disk(1))
	c.putObjects(m.s3, "/first")
	c.awaitWhole(m.seats()...)
	c.awaitShell(m, "server.drain "+m.volumeServer(2))
	m.Term()

	c.start(m, 4, "-disks="+strings.Join([]string{m.disk(1), m.disk(3), m.disk(4)}, ","))
	c.wantObjects(m.s3, "/first")
	c.awaitShell(m, "disk.forget -yes "+m.disk(2), "is given up")
	c.awaitWhole(m.seats()...)
	for line := range strings.Lines(m.Log()) {
		if strings.Contains(line, "cluster.remove") || strings.Contains(line, "refuses this server") {
			t.Error(line)
		}
	}
}
