//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// TestOnlyMasterFullDisk fills the disk of the only master: it says what is in the way, and goes on by itself when there is
// room.
func TestOnlyMasterFullDisk(t *testing.T) {
	t.Parallel()
	disk := smallDisk(t, "size=8m")
	c := testcluster.New(t)
	m := c.StartMaster("-mdir=" + filepath.Join(disk, "m"))
	c.StartVolume("-fsync=never")
	c.WaitWritable()
	filler := filepath.Join(disk, "filler")
	fill(t, filler)
	assign := func() testcluster.Answer {
		return testcluster.Do(http.MethodGet, m.URL("/dir/assign?count=1000000"), "")
	}
	testcluster.WaitFor(t, "the master says that its disk is full", func() error { // there may be room within its files for a while
		for range 100 {
			if a := assign(); a.Status == http.StatusServiceUnavailable && strings.Contains(string(a.Body), "has a full disk, at "+disk) {
				return nil
			}
		}
		return fmt.Errorf("not yet: %w", assign().Err())
	})
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	testcluster.WaitFor(t, "it assigns again", func() error { return assign().Want(http.StatusOK) })
}
