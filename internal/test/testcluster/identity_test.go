//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// addressed is a cluster whose servers change their addresses.
type addressed struct {
	*testcluster.Cluster
	t     *testing.T
	m     *testcluster.Server
	blobs map[string]string // content by fid
}

func startAddressed(t *testing.T, replication string, servers int) *addressed {
	t.Helper()
	c := &addressed{Cluster: testcluster.New(t), t: t, blobs: map[string]string{}}
	c.m = c.StartMaster("-defaultReplication=" + replication)
	for range servers {
		c.StartVolume("-max=20")
	}
	c.store()
	return c
}

// store puts some more blobs, which takes a volume that all its servers are there for.
func (c *addressed) store() {
	c.t.Helper()
	for range 5 {
		text := fmt.Sprint("blob ", len(c.blobs))
		testcluster.WaitFor(c.t, "a blob is stored", func() error {
			a := submit(c.t, c.m.URL("/submit"), "x", text)
			if err := a.Want(http.StatusCreated); err != nil {
				return err
			}
			c.blobs[a.Field(c.t, "fid")] = text
			return nil
		})
	}
}

// served waits until every blob is read at every address that a lookup gives, which are those of so many running servers.
func (c *addressed) served(copies int) {
	c.t.Helper()
	var running []string
	for _, v := range c.Volumes {
		select {
		case <-v.Done():
		default:
			running = append(running, v.Addr)
		}
	}
	for fid, text := range c.blobs {
		volume, _, _ := strings.Cut(fid, ",")
		testcluster.WaitFor(c.t, fid+" is served", func() error {
			at, err := locations(c.m, volume)
			if err == nil && (len(at) != copies || slices.ContainsFunc(at, func(addr string) bool { return !slices.Contains(running, addr) })) {
				err = fmt.Errorf("it is said to be at %v, the servers are %v", at, running)
			}
			if err != nil {
				return err
			}
			for _, addr := range at {
				a := testcluster.Do(http.MethodGet, "http://"+addr+"/"+fid, "")
				if err := a.Want(http.StatusOK); err != nil {
					return fmt.Errorf("%s: %w", addr, err)
				}
				if string(a.Body) != text {
					c.t.Fatalf("%s at %s is %q", fid, addr, a.Body)
				}
			}
			return nil
		})
	}
}

// TestServersMove: whichever way a server ended, it serves at its next address what it has, and back again.
func TestServersMove(t *testing.T) {
	t.Parallel()
	for replication, copies := range map[string]int{"000": 1, "001": 2} {
		t.Run(replication, func(t *testing.T) {
			t.Parallel()
			c := startAddressed(t, replication, 2)
			for _, kill := range []bool{false, true} {
				for _, v := range c.Volumes {
					first := v.Addr
					for _, next := range []string{testcluster.FreeAddr(t), first} {
						if kill {
							v.Kill()
						} else if code := v.Term(); code != 0 {
							t.Errorf("exit code %d", code)
						}
						v.RestartAt(next)
						c.served(copies)
						c.store()
					}
				}
			}
			both := [2]string{c.Volumes[0].Addr, c.Volumes[1].Addr}
			for _, v := range c.Volumes {
				v.Term()
			}
			c.Volumes[0].RestartAt(both[1])
			c.Volumes[1].RestartAt(both[0])
			c.served(copies)
			c.store()
			c.served(copies)
		})
	}
}

// TestServerInOneProcessMoves is the one of `weed server`, whose master goes along.
func TestServerInOneProcessMoves(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	master, volume := c.StartServer("-volume.max=20")
	c.WaitWritable()
	a := submit(t, master.URL("/submit"), "x", "content")
	if err := a.Want(http.StatusCreated); err != nil {
		t.Fatal(err)
	}
	for _, ip := range []string{"127.0.0.2", "127.0.0.1", "127.0.0.2"} {
		volume.Term()
		for _, s := range []*testcluster.Server{master, volume} {
			_, port, _ := net.SplitHostPort(s.Addr)
			s.Addr = net.JoinHostPort(ip, port)
		}
		volume.Restart("-ip=" + ip)
		testcluster.WaitFor(t, "the file is served at "+ip, func() error {
			a := testcluster.Do(http.MethodGet, master.URL("/"+a.Field(t, "fid")), "")
			if want := "http://" + volume.Addr + "/"; !strings.HasPrefix(a.Header.Get("Location"), want) {
				return fmt.Errorf("%w, to %q", a.Want(http.StatusMovedPermanently), a.Header.Get("Location"))
			}
			return testcluster.Do(http.MethodGet, a.Header.Get("Location"), "").Want(http.StatusOK)
		})
	}
}

// TestCopyOfADirectory: what is started from a copy takes nothing from the server that runs, and is one of its own when its
// identity is taken away.
func TestCopyOfADirectory(t *testing.T) {
	t.Parallel()
	c := startAddressed(t, "000", 1)
	original := c.Volumes[0]
	duplicate := c.StartVolume("-max=20")
	duplicate.Term()
	if err := errors.Join(os.RemoveAll(duplicate.Dir), os.CopyFS(duplicate.Dir, os.DirFS(original.Dir))); err != nil {
		t.Fatal(err)
	}
	duplicate.Process.Restart() // it may have ended before it answers
	if code := duplicate.Wait(); code != 1 || !strings.Contains(duplicate.Log(), "weed detach") || !strings.Contains(duplicate.Log(), original.Addr) {
		t.Fatal(code, duplicate.Log())
	}
	c.served(1)
	for fid := range c.blobs {
		volume, _, _ := strings.Cut(fid, ",")
		if at, err := locations(c.m, volume); err != nil || !slices.Equal(at, []string{original.Addr}) {
			t.Fatal(at, err)
		}
	}
	if err := os.Remove(filepath.Join(duplicate.Dir, ".weed.id")); err != nil {
		t.Fatal(err)
	}
	duplicate.Restart()
	testcluster.WaitFor(t, "the copy is a server of its own", func() error {
		return testcluster.Do(http.MethodGet, duplicate.URL("/readyz"), "").Want(http.StatusOK)
	})
	c.served(1)
	c.store()
}
