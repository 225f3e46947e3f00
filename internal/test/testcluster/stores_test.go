//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// The machine with the leading master and the only filer loses its disk, and both are started again.
func TestLostStoreIsNotReplacedSilently(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	c.StartMasters(3)
	c.StartVolume()
	c.WaitWritable()
	f := c.StartFiler()
	f.Kill()
	wipe(t, f) // it never held a name
	f.Restart()
	if err := testcluster.Do(http.MethodPut, f.URL("/a"), "content").Want(http.StatusCreated); err != nil {
		t.Fatal(err)
	}
	for _, m := range c.Masters {
		testcluster.WaitFor(t, m.Addr+" remembers the store", func() error {
			_, err := os.Stat(filepath.Join(m.Dir, "stores.json"))
			return err
		})
	}
	leader := c.WaitLeader(c.Masters...)
	for _, s := range []*testcluster.Server{f, leader} {
		s.Kill()
		wipe(t, s)
	}
	m := c.WaitLeader(c.Others(leader)...)
	f.Process.Restart()
	code := f.Wait()
	advice := regexp.MustCompile(`start once with (-\w+)\..* (store\.forget \w+) `).FindStringSubmatch(f.Log())
	if code == 0 || advice == nil {
		t.Fatalf("the filer ends with %d:\n%s", code, f.Log())
	}

	f.Restart(advice[1])
	const warning = "No server uses a metadata store that has held entries"
	waitForText(t, m, "/ui/", warning)
	waitForText(t, m, "/metrics", `weed_master_store_warning{kind="missing"} 1`)
	shell := func(command, want string) {
		t.Helper()
		testcluster.WaitFor(t, command, func() error {
			if out, code := weed(t, "shell", "-master="+m.Addr, "-filer="+f.Addr, "-c", command); code != 0 || !strings.Contains(out, want) || strings.Contains(out, "Clean.") {
				return fmt.Errorf("status %d, want %q in: %s", code, want, out)
			}
			return nil
		})
	}
	for _, command := range []string{"cluster.status", "store.list", "fs.verify"} {
		shell(command, warning)
	}
	testcluster.WaitFor(t, "the filer and the master log the warning", func() error {
		if !strings.Contains(f.Log(), warning) || !strings.Contains(m.Log(), warning) {
			return errors.New(f.Log() + m.Log())
		}
		return nil
	})
	shell(advice[2]+" -yes", "is forgotten")
	waitForText(t, m, "/metrics", `weed_master_store_warning{kind="missing"} 0`)
}

func waitForText(t *testing.T, s *testcluster.Server, path, text string) {
	t.Helper()
	testcluster.WaitFor(t, path+" has "+text, func() error {
		if page := string(testcluster.Do(http.MethodGet, s.URL(path), "").Body); !strings.Contains(page, text) {
			return errors.New(page)
		}
		return nil
	})
}
