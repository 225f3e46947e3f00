//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/blob"
	"weed/internal/test/testcluster"
)

// fids are the file ids that masters have given, and the blobs that were stored.
type fids struct {
	keys  map[blob.Key]bool
	blobs map[string]string
}

// take has a master assign a number of times, and fails the test if a key comes again.
func (f *fids) take(t *testing.T, m *testcluster.Server, times int) {
	t.Helper()
	for range times {
		fid, ok, err := assign(m, 1)
		if !ok {
			t.Fatalf("%s does not assign: %v", m.Addr, err)
		}
		if f.keys[fid.Key] {
			t.Fatalf("key %d was given twice, the second time by %s", fid.Key, m.Addr)
		}
		f.keys[fid.Key] = true
	}
}

func (f *fids) store(t *testing.T, m *testcluster.Server, content string) {
	t.Helper()
	a := submit(t, m.URL("/submit"), "a.txt", content)
	if a.Status != http.StatusCreated {
		t.Fatalf("submit through %s: %v", m.Addr, a.Err())
	}
	f.blobs[a.Field(t, "fid")] = content
}

func (f *fids) read(t *testing.T, m *testcluster.Server) {
	t.Helper()
	for fid, content := range f.blobs {
		testcluster.WaitFor(t, fid+" is read through "+m.Addr, func() error {
			if a := follow(t, m.URL("/"+fid)); string(a.Body) != content {
				return fmt.Errorf("%v: %.100s", a.Err(), a.Body)
			}
			return nil
		})
	}
}

// waitAssigns waits until a master assigns.
func waitAssigns(t *testing.T, m *testcluster.Server) {
	t.Helper()
	testcluster.WaitFor(t, m.Addr+" assigns", func() error {
		return testcluster.Do(http.MethodGet, m.URL("/dir/assign"), "").Want(http.StatusOK)
	})
}

func recoverMaster(t *testing.T, m *testcluster.Server) {
	t.Helper()
	p := testcluster.Start(t, "master.recover", "-mdir="+m.Dir, "-yes")
	if code := p.Wait(); code != 0 || !strings.Contains(p.Log(), "other masters") {
		t.Fatalf("exit code %d: %s", code, p.Log())
	}
}

// TestMastersRecovered loses two masters of three for good and makes a new cluster of the third. The two come back all the
// same, before the new one is there or after it, and have a majority of the old cluster. No key is given twice, no volume
// server follows both, and nothing that was stored is lost.
func TestMastersRecovered(t *testing.T) {
	t.Parallel()
	for _, oldFirst := range []bool{false, true} {
		t.Run(fmt.Sprintf("old first %v", oldFirst), func(t *testing.T) {
			t.Parallel()
			c := testcluster.New(t)
			c.StartMasters(3)
			c.StartVolume("-max=20")
			c.WaitWritable()
			given := &fids{keys: map[blob.Key]bool{}, blobs: map[string]string{}}
			survivor, old := c.Masters[0], c.Masters[1:]
			for i, m := range c.Masters {
				given.take(t, m, 20)
				given.store(t, m, fmt.Sprint("before ", i))
			}
			// The survivor misses what comes last.
			survivor.Kill()
			c.WaitLeader(old...)
			waitAssigns(t, old[0])
			given.take(t, old[0], 20)
			given.store(t, old[0], "unknown to the survivor")
			expect(t, http.StatusOK, "*", http.MethodGet, old[0].URL("/vol/grow?count=2&collection=late"), "")
			for _, m := range old {
				m.Kill()
			}
			recoverMaster(t, survivor)
			if oldFirst {
				for _, m := range old {
					m.Restart()
				}
				c.WaitLeader(old...)
				waitAssigns(t, old[0])
				given.take(t, old[0], 20)
				given.store(t, old[0], "in the old cluster, after the recovery")
			}
			survivor.Restart("-peers=")
			waitAssigns(t, survivor)
			given.take(t, survivor, 20)
			given.store(t, survivor, "after")
			if !oldFirst {
				for _, m := range old {
					m.Restart()
				}
			}
			for _, m := range old {
				testcluster.WaitFor(t, m.Addr+" knows that it was given up", func() error {
					a := testcluster.Do(http.MethodGet, m.URL("/dir/assign"), "")
					if a.Status != http.StatusServiceUnavailable || !strings.Contains(string(a.Body), "was replaced by a recovered cluster") {
						return a.Err()
					}
					return nil
				})
			}
			given.take(t, survivor, 20)
			given.read(t, survivor)
			testcluster.WaitFor(t, "the volumes of the collection are there", func() error {
				a := testcluster.Do(http.MethodGet, survivor.URL("/dir/status"), "")
				if !strings.Contains(string(a.Body), `"collection":"late"`) {
					return fmt.Errorf("%s", a.Body)
				}
				return nil
			})

			// As they say: with empty directories they join, and with three all vote.
			for _, m := range old {
				m.Kill()
				wipe(t, m)
				m.Restart("-peers=" + testcluster.Typed(survivor.Addr))
			}
			c.WaitMembers(c.Masters...)
			testcluster.WaitFor(t, "all vote, as all know", func() error {
				for _, m := range c.Masters {
					a := testcluster.Do(http.MethodGet, m.URL("/cluster/status"), "")
					if strings.Count(string(a.Body), `"Voter":true`) != 3 {
						return fmt.Errorf("%s: %s", m.Addr, a.Body)
					}
				}
				return nil
			})
			survivor.Kill()
			c.WaitLeader(old...)
			waitAssigns(t, old[1])
			given.take(t, old[1], 20)
			given.read(t, old[1])
		})
	}
}

// A machine whose metadata is in a database has only a master to recover.
func TestRecoverWithoutMetadata(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	c.StartMasters(3)
	c.WaitLeader(c.Masters...)
	c.WaitMembers(c.Masters...)
	for _, m := range c.Masters {
		m.Term()
	}
	survivor := c.Masters[0]
	args := []string{"recover", "-yes", "-dir=" + t.TempDir(), "-master.mdir=" + survivor.Dir}
	if out, code := weed(t, append(args, "-filer.dir="+t.TempDir())...); code == 0 || !strings.Contains(out, "-filer.dir: ") {
		t.Fatalf("with a wrong -filer.dir: exit code %d: %s", code, out)
	}
	if out := must(t, args...); !strings.Contains(out, "only the master is recovered") {
		t.Error(out)
	}
	survivor.Restart()
	c.WaitLeader(survivor)
}

// The surviving master was behind. It has never heard of a volume server that is lost with the other masters.
func TestRecoveredMastersFindUnknownLosses(t *testing.T) {
	t.Parallel()
	c, older := testcluster.New(t), filepath.Join(t.TempDir(), "older")
	master := c.StartMaster("-repairDelay=2s")
	filer := c.StartFiler()
	master.Term()
	if err := os.CopyFS(older, os.DirFS(master.Dir)); err != nil {
		t.Fatal(err)
	}
	master.Restart()
	lost := c.StartVolume()
	testcluster.WaitFor(t, "a file is stored", func() error {
		return testcluster.Do(http.MethodPut, filer.URL("/file"), strings.Repeat("x", 1<<20)).Want(http.StatusCreated)
	})
	master.Kill()
	lost.Kill()
	if err := errors.Join(os.RemoveAll(master.Dir), os.Rename(older, master.Dir)); err != nil {
		t.Fatal(err)
	}
	must(t, "master.recover", "-yes", "-mdir="+master.Dir)
	master.Restart()
	c.StartVolume()
	waitAssigns(t, master)
	testcluster.WaitFor(t, "status reports the loss", func() error {
		if out, code := weed(t, "status", "-master="+master.Addr); code != 2 || !strings.Contains(out, "the data of 1 file") {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		return nil
	})
}
