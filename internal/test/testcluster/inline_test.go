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

// TestSmallObjectsCrossTheBudget writes small objects until they go to volumes, with one copy of the metadata and with a group.
func TestSmallObjectsCrossTheBudget(t *testing.T) {
	t.Parallel()
	for name, count := range map[string]int{"alone": 1, "group": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newMachines(t, count, func() testcluster.Place { return testcluster.FreePlace(t) })
			if count == 1 {
				c.alone(c.all[0], "-s3.config="+c.identities, "-filer.inlineMB=1")
			} else {
				for _, m := range c.all {
					c.join(m, "-filer.inlineMB=1")
				}
				c.awaitWell()
			}
			gateway := c.all[0].s3
			testcluster.WaitFor(t, "a bucket", func() error { return s3Do(gateway, http.MethodPut, "/small", "").Want(http.StatusOK) })
			content := func(i int) string { return strings.Repeat(fmt.Sprintf("%08d", i), 500) }
			// put returns an error unless it has stored one more object, and a volume has a blob.
			stored := 0
			put := func() error {
				if err := s3Do(gateway, http.MethodPut, fmt.Sprint("/small/", stored), content(stored)).Want(http.StatusOK); err != nil {
					return err
				}
				stored++
				for _, m := range c.all {
					logs, _ := filepath.Glob(filepath.Join(m.dir, "*.dat"))
					for _, log := range logs {
						if info, err := os.Stat(log); err == nil && info.Size() > 4000 {
							return nil
						}
					}
				}
				return fmt.Errorf("%d objects are in the metadata", stored)
			}
			for range 300 { // 1.2 MB
				_ = put()
			}
			testcluster.WaitFor(t, "an object in a volume", put)
			for i := range stored {
				if a := s3Do(gateway, http.MethodGet, fmt.Sprint("/small/", i), ""); string(a.Body) != content(i) {
					t.Fatalf("object %d: %d %.80s", i, a.Status, a.Body)
				}
			}
		})
	}
}
