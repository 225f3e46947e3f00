//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/test/testcluster"
	"weed/storage"
)

// disksFlag lists some disks, in that order.
func (m *machine) disksFlag(numbers ...int) string {
	var dirs []string
	for _, n := range numbers {
		dirs = append(dirs, m.disk(n))
	}
	return "-disks=" + strings.Join(dirs, ",")
}

// startFilled starts one machine with four disks, and stores the bucket "first".
func startFilled(t *testing.T, flags ...string) (diskMachines, *machine) {
	t.Helper()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	c.start(m, 4, flags...)
	c.useOwnSecret(m.disk(1))
	c.awaitWhole(m.seats()...)
	c.putObjects(m.s3, "/first")
	c.awaitShell(m, "volume.grow -count=12")
	c.awaitWhole(m.seats()...)
	return c, m
}

func nameIn(t *testing.T, dir string) string {
	t.Helper()
	own, _, err := storage.IdentityOf(vfs.OS, dir)
	if err != nil {
		t.Fatal(err)
	}
	return own.Name
}

// TestOldDiskAtAnotherPath follows "Data is lost" in docs/guide/failure.md. The last release gave a new disk the name of the old disk.
func TestOldDiskAtAnotherPath(t *testing.T) {
	t.Parallel()
	for _, sameName := range []bool{false, true} {
		t.Run(fmt.Sprint("sameName=", sameName), func(t *testing.T) {
			t.Parallel()
			c, m := startFilled(t)
			m.Term()
			c.must(errors.Join(os.Rename(m.disk(4), m.disk(5)), os.Mkdir(m.disk(4), 0o755)))
			if sameName {
				m.at.Wrap = released(t, "0.7.0")
			}
			c.start(m, 4)
			c.awaitShell(m, "disk.replace -wait "+m.disk(4))
			c.putObjects(m.s3, "/second")
			c.awaitShell(m, "volume.grow -count=4")
			c.awaitWhole(m.seats()...)
			m.Term()

			name := nameIn(t, m.disk(4))
			c.unplug(m, 3)
			m.at.Wrap = nil
			c.start(m, 5)
			c.awaitShell(m, "server.list", m.volumeServer(4), m.volumeServer(5))
			c.wantObjects(m.s3, "/first")
			c.wantObjects(m.s3, "/second")
			if now, old := nameIn(t, m.disk(4)), nameIn(t, m.disk(5)); now != name || old == name {
				t.Fatalf("the new disk was %s and is %s, and the old disk is %s", name, now, old)
			}
			c.awaitShell(m, "disk.forget -yes "+m.disk(3))
			c.awaitWhole(m.seats()...)
			c.awaitClean(m)
		})
	}
}

// TestGiveUpAfterDisksWereReordered loses two disks whose names are not their addresses.
func TestGiveUpAfterDisksWereReordered(t *testing.T) {
	t.Parallel()
	c, m := startFilled(t, "-master.repairDelay=1h")
	m.Term()
	reordered := m.disksFlag(4, 3, 2, 1)
	m.Restart(reordered)
	c.putObjects(m.s3, "/second")
	c.awaitWhole(m.seats()...)
	m.Term()
	for n := 1; n <= 2; n++ {
		c.unplug(m, n)
		c.mountEmpty(m, n)
	}
	if tool := testcluster.Start(t, "recover", "-yes", reordered); tool.Wait() != 0 {
		t.Fatal(tool.Log())
	}
	m.Restart(reordered)
	c.awaitShell(m, "disk.giveup -yes", "nothing to give up")
	c.awaitShell(m, "volume.replicate")
	c.putObjects(m.s3, "/third")
	c.awaitWhole(m.seats()...)
}

// TestServerWithoutAddressIsGivenUp: another server with data has the address of the lost server, so only the operator knows of the loss.
func TestServerWithoutAddressIsGivenUp(t *testing.T) {
	t.Parallel()
	c := startAddressed(t, "000", 1)
	lost, other := c.Volumes[0], c.StartVolume("-max=20")
	awaitShell := func(command string, code int, text string) {
		t.Helper()
		testcluster.WaitFor(t, command, func() error {
			if tool := testcluster.Start(t, "shell", "-master="+c.m.Addr, "-c", command); tool.Wait() != code || !strings.Contains(tool.Log(), text) {
				return errors.New(tool.Log())
			}
			return nil
		})
	}
	remembers(t, other, lost)
	lost.Kill()
	other.Term()
	other.RestartAt(lost.Addr)
	shown := "once " + lost.Addr
	awaitShell("server.list", 0, shown)
	awaitShell("disk.giveup -yes", 1, "server.giveup "+shown)
	awaitShell("server.giveup -yes "+lost.Addr, 1, "counts as up")
	awaitShell("server.giveup -yes "+shown, 0, shown+" is given up")
	c.m.Term()
	c.m.Restart()
	awaitShell("disk.giveup -yes", 0, "is given up")
	c.store()
}

// TestCopyStaysAfterPortsWereSwapped: a new disk gets the port of an old disk, and so begins under its name. The new disk starts later, and
// talks to the other member while no master can rename it.
func TestCopyStaysAfterPortsWereSwapped(t *testing.T) {
	t.Parallel()
	c := startAddressed(t, "001", 2)
	moved, first := c.Volumes[0], c.Volumes[0].Addr
	c.m.Term()
	moved.Kill()
	moved.RestartAt(testcluster.FreeAddr(t))
	awaitUp := func(addr string) {
		testcluster.WaitFor(t, addr+" responds", func() error { return testcluster.Do(http.MethodGet, "http://"+addr+"/status", "").Want(http.StatusOK) })
	}
	awaitUp(moved.Addr)
	fresh := c.StartVolumeAt(testcluster.Place{Addr: first}, "-max=20")
	testcluster.WaitFor(t, "the new disk has missed the master for a while", func() error {
		if !strings.Contains(fresh.Log(), "no master") {
			return errors.New(fresh.Log())
		}
		return nil
	})
	c.m.Restart()
	testcluster.WaitFor(t, "the new disk has its own name", func() error {
		if nameIn(t, fresh.Dir) == first {
			return errors.New("it is " + first)
		}
		return nil
	})
	fresh.Term()
	c.served(2) // a copy is read only under a lease
	c.store()
	c.served(2)
}
