//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/test/testcluster"
)

// A master that lost its directory, the only one, is told by the volume servers what there is. These tests have them come
// back in an order that tells it half the truth first.

// put writes blobs again, or for the first time, until each is acknowledged.
func put(t *testing.T, m *testcluster.Server, blobs map[string]string, fid, content string) {
	t.Helper()
	volume, _, _ := strings.Cut(fid, ",")
	testcluster.WaitFor(t, fid+" is written", func() error {
		at, err := locations(m, volume)
		if err != nil {
			return err
		}
		return testcluster.Do(http.MethodPut, "http://"+at[0]+"/"+fid, content).Want(http.StatusCreated)
	})
	blobs[fid] = content
}

// readLast wants all blobs to have what was acknowledged last.
func readLast(t *testing.T, m *testcluster.Server, blobs map[string]string) {
	t.Helper()
	for fid, content := range blobs {
		testcluster.WaitFor(t, fid+" is "+content, func() error {
			if a := followAll(m.URL("/" + fid)); a.Status != http.StatusOK || string(a.Body) != content {
				return fmt.Errorf("%v: %.100s", a.Err(), a.Body)
			}
			return nil
		})
	}
}

// remembers waits until a server has been told of others: they hear of each other with their next heartbeats.
func remembers(t *testing.T, s *testcluster.Server, others ...*testcluster.Server) {
	t.Helper()
	testcluster.WaitFor(t, s.Addr+" remembers the others", func() error {
		kept, err := os.ReadFile(filepath.Join(s.Dir, ".weed.cluster"))
		for _, other := range others {
			if err == nil && !strings.Contains(string(kept), other.Addr) {
				err = fmt.Errorf("%s does not name %s", kept, other.Addr)
			}
		}
		return err
	})
}

// TestMasterForgotVolumes has servers come back first that hold outdated copies of volumes: a volume went on elsewhere while
// they were down. What they have does not become the volume, and what is written meanwhile is there afterwards.
func TestMasterForgotVolumes(t *testing.T) {
	t.Parallel()
	for name, early := range map[string][]int{"the outdated one first": {0}, "with another one": {0, 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := testcluster.New(t)
			m := c.StartMaster("-defaultReplication=001", "-repairDelay=1s")
			for range 4 {
				c.StartVolume("-max=20")
			}
			joined(t, c, m, time.Now())
			stale := c.Volumes[0]
			blobs := map[string]string{}
			testcluster.WaitFor(t, "there are blobs on the server that will be outdated", func() error {
				a := submit(t, m.URL("/submit"), "a.txt", "first")
				if err := a.Want(http.StatusCreated); err != nil {
					return err
				}
				fid := a.Field(t, "fid")
				volume, _, _ := strings.Cut(fid, ",")
				if at, err := locations(m, volume); err != nil || !slices.Contains(at, stale.Addr) {
					return errors.Join(err, errors.New("elsewhere"))
				}
				blobs[fid] = "first"
				return atLeast(int64(len(blobs)), 10)
			})
			remembers(t, stale, c.Volumes[1:]...)
			stale.Kill()
			for fid := range blobs {
				put(t, m, blobs, fid, "second") // which takes a new copy
			}
			for _, s := range append(c.Volumes[1:], m) {
				s.Kill()
			}
			wipe(t, m)
			m.Restart()
			for _, i := range early {
				c.Volumes[i].Restart()
			}
			for begin := time.Now(); time.Since(begin) < 6*time.Second; {
				if a := submit(t, m.URL("/submit"), "a.txt", "third"); a.Status == http.StatusCreated {
					blobs[a.Field(t, "fid")] = "third"
				}
				for fid, content := range blobs {
					if a := followAll(m.URL("/" + fid)); a.Status == http.StatusNotFound || a.Status == http.StatusOK && string(a.Body) != content {
						t.Fatalf("%s, which is %s, is answered with %v: %.100s", fid, content, a.Err(), a.Body)
					}
				}
			}
			if len(early) > 1 && len(blobs) == 10 {
				t.Error("nothing could be written while servers were missing")
			}
			for i, s := range c.Volumes {
				if !slices.Contains(early, i) {
					s.Restart()
				}
			}
			readLast(t, m, blobs)
			for fid := range blobs {
				put(t, m, blobs, fid, "last")
			}
			readLast(t, m, blobs)
		})
	}
}

// TestMasterForgotKeys has one of two servers come back, and ids assigned at once. None is one that the other server has.
//
// The second server joins just after a heartbeat of the first, and the master is lost long before the next one is due.
func TestMasterForgotKeys(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m := c.StartMaster("-pulseSeconds=60")
	first := c.StartVolume("-max=20", "-pulseSeconds=60")
	joined(t, c, m, time.Now())
	second := c.StartVolume("-max=20", "-pulseSeconds=60")
	given := &fids{keys: map[blob.Key]bool{}, blobs: map[string]string{}}
	volumes := map[blob.VolumeID]bool{} // of the second server
	take := func(server *testcluster.Server, collection string) blob.FileID {
		var fid blob.FileID
		testcluster.WaitFor(t, "the master assigns to "+server.Addr, func() (err error) {
			ok := false
			fid, ok, err = readGrant(testcluster.Do(http.MethodGet, m.URL("/dir/assign?collection="+collection+"&dataNode="+server.Addr), ""), 1)
			if err == nil && !ok {
				err = errors.New("not yet")
			}
			return err
		})
		return fid
	}
	for i := range 40 {
		fid := take(second, fmt.Sprint("b", i%3))
		given.keys[fid.Key], volumes[fid.Volume] = true, true
		if err := testcluster.Do(http.MethodPut, second.URL("/"+fid.String()), "kept").Want(http.StatusCreated); err != nil {
			t.Fatal(err)
		}
		given.blobs[fid.String()] = "kept"
	}
	for _, s := range []*testcluster.Server{first, second, m} {
		s.Kill()
	}
	wipe(t, m)
	m.Restart("-pulseSeconds=1")
	first.Restart()
	for i := range 40 {
		fid := take(first, fmt.Sprint("c", i%3))
		if given.keys[fid.Key] || volumes[fid.Volume] {
			t.Fatalf("%v was given: the key, or the volume, is one of the server that has not reported", fid)
		}
		given.keys[fid.Key] = true
	}
	second.Restart()
	readLast(t, m, given.blobs)
}
