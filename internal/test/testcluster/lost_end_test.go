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

	"weed/internal/test/testcluster"
)

// known is a volume with a blob in it, on as many servers as it has copies.
type known struct {
	master      *testcluster.Server
	holders     []*testcluster.Server // the primary first
	fid, volume string
}

func startKnown(t *testing.T, copies int) (k known) {
	t.Helper()
	c := testcluster.New(t)
	k.master = c.StartMaster(fmt.Sprint("-defaultReplication=00", copies-1))
	for range copies {
		c.StartVolume("-max=1")
	}
	var a testcluster.Answer
	testcluster.WaitFor(t, "fids", func() error {
		a = testcluster.Do(http.MethodGet, k.master.URL("/dir/assign?count=3"), "")
		return a.Want(http.StatusOK)
	})
	k.fid, k.holders = a.Field(t, "fid"), c.Volumes
	k.volume, _, _ = strings.Cut(k.fid, ",")
	if k.holders[0].Addr != a.Field(t, "url") {
		slices.Reverse(k.holders)
	}
	put(t, k.master, map[string]string{}, k.fid, "old")
	return k
}

// loseEnd overwrites the blob _1 and deletes _2, and restarts a server without that in its log.
func (k *known) loseEnd(t *testing.T, s *testcluster.Server, meanwhile func()) {
	t.Helper()
	blobs, log := map[string]string{}, filepath.Join(s.Dir, k.volume+".dat")
	put(t, k.master, blobs, k.fid+"_1", "old")
	put(t, k.master, blobs, k.fid+"_2", "old")
	before, err := os.Stat(log)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, http.StatusAccepted, "*", http.MethodDelete, s.URL("/"+k.fid+"_2"), "")
	put(t, k.master, blobs, k.fid+"_1", "new")
	expect(t, http.StatusOK, "new", http.MethodGet, s.URL("/"+k.fid+"_1"), "") // so it knows that this is committed
	meanwhile()
	s.Term()
	if err := os.Truncate(log, before.Size()); err != nil {
		t.Fatal(err)
	}
	s.Restart()
}

// lists waits until volume.list says something.
func (k *known) lists(t *testing.T, text string) {
	t.Helper()
	testcluster.WaitFor(t, "volume.list says "+text, func() error {
		if out, _ := weed(t, "shell", "-master="+k.master.Addr, "-c", "volume.list"); !strings.Contains(out, text) {
			return fmt.Errorf("it says %s", out)
		}
		return nil
	})
}

func TestLostEndOfTheOnlyCopy(t *testing.T) {
	t.Parallel()
	k := startKnown(t, 1)
	s := k.holders[0]
	dir := t.TempDir()
	backup := func(want int) string {
		if out, code := weed(t, "backup", "-server="+k.master.Addr, "-dir="+dir, "-volumeId="+k.volume); code != want {
			t.Errorf("the backup ends with %d, want %d: %s", code, want, out)
		}
		log, err := os.ReadFile(filepath.Join(dir, k.volume+".dat"))
		if err != nil {
			t.Fatal(err)
		}
		return string(log)
	}
	var whole string
	k.loseEnd(t, s, func() { whole = backup(0) })
	expect(t, http.StatusOK, "old", http.MethodGet, s.URL("/"+k.fid), "")
	expect(t, http.StatusInternalServerError, "*", http.MethodGet, s.URL("/"+k.fid+"_1"), "")
	expect(t, http.StatusNotFound, "*", http.MethodGet, s.URL("/"+k.fid+"_2"), "")
	k.lists(t, "Bring its files back from a backup")
	if backup(1) != whole {
		t.Error("the backup was changed")
	}
	if out, code := weed(t, "shell", "-master="+k.master.Addr, "-c", "volume.fsck"); code != 1 || !strings.Contains(out, "the end of its log") {
		t.Errorf("volume.fsck ends with %d: %s", code, out)
	}
	if out, code := weed(t, "shell", "-master="+k.master.Addr, "-c", "volume.check -scrub"); code != 1 || !strings.Contains(out, "lacks the end of its log") {
		t.Errorf("volume.check ends with %d: %s", code, out)
	}
}

func TestLostEndIsFetchedAnew(t *testing.T) {
	t.Parallel()
	for i, role := range []string{"primary", "follower"} {
		t.Run(role, func(t *testing.T) {
			k := startKnown(t, 2)
			s := k.holders[i]
			k.loseEnd(t, s, k.master.Kill) // so that it comes back as a member
			k.master.Restart()
			put(t, k.master, map[string]string{}, k.fid, "which takes both copies")
			waitSame(t, k.volume+".dat", k.holders...)
			expect(t, http.StatusOK, "new", http.MethodGet, s.URL("/"+k.fid+"_1"), "")
			expect(t, http.StatusNotFound, "*", http.MethodGet, s.URL("/"+k.fid+"_2"), "")
			testcluster.WaitFor(t, "the damaged files are removed", func() error {
				if left, _ := filepath.Glob(filepath.Join(s.Dir, "*.damaged")); len(left) > 0 {
					return fmt.Errorf("%v are left", left)
				}
				return nil
			})
		})
	}
}

// A copy that was left out has what the last member has lost. It is not truncated to that one's log.
func TestLostEndOfTheLastMember(t *testing.T) {
	t.Parallel()
	k := startKnown(t, 2)
	last, away := k.holders[0], k.holders[1]
	k.loseEnd(t, last, func() {
		away.Term()
		k.lists(t, "1 of 2 copies")
	})
	away.Restart()
	k.lists(t, "so do not remove it") // the advice has to outlast the comparison of the copies
	k.lists(t, "without these files, and volume.adopt -volumeId=ID -server="+away.Addr)
	last.Term()
	if err := os.Remove(filepath.Join(last.Dir, k.volume+".dat")); err != nil {
		t.Fatal(err)
	}
	last.Restart()
	testcluster.WaitFor(t, "the other copy is adopted", func() error {
		if out, code := weed(t, "shell", "-master="+k.master.Addr, "-c", "volume.adopt -yes -server="+away.Addr+" -volume="+k.volume); code != 0 {
			return fmt.Errorf("the shell says %s", out)
		}
		return nil
	})
	readLast(t, k.master, map[string]string{k.fid + "_1": "new"})
}

func TestCheckNamesTheFilesOfALostEnd(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m, v := c.StartMaster(), c.StartVolume("-max=1")
	c.WaitWritable()
	f := c.StartFiler()
	for _, name := range []string{"/kept", "/cut"} {
		expect(t, http.StatusCreated, "*", http.MethodPut, f.URL(name), noise(100_000))
	}
	v.Term()
	if err := os.Truncate(filepath.Join(v.Dir, "1.dat"), int64(len(read(t, filepath.Join(v.Dir, "1.dat"))))-1000); err != nil {
		t.Fatal(err)
	}
	v.Restart()
	testcluster.WaitFor(t, "the check names the file", func() error {
		out, _ := weed(t, "check", "-deep", "-master="+m.Addr)
		if !strings.Contains(out, "Lost: /cut") || strings.Contains(out, "/kept") || strings.Contains(out, "no blob needs") {
			return errors.New(out)
		}
		return nil
	})
}
