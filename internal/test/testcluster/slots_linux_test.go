//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"testing"

	"weed/internal/test/testcluster"
)

// TestManyCollections stores in twenty collections of an empty disk of 50 GB, with the flags that servers have by
// default.
func TestManyCollections(t *testing.T) {
	t.Parallel()
	starts := map[string]func(c *testcluster.Cluster, dir string) *testcluster.Server{
		"apart": func(c *testcluster.Cluster, dir string) *testcluster.Server {
			m := c.StartMaster()
			c.StartVolume("-dir=" + dir)
			return m
		},
		"in one process": func(c *testcluster.Cluster, dir string) *testcluster.Server {
			m, _ := c.StartServer("-dir=" + dir)
			return m
		},
	}
	for name, start := range starts {
		t.Run(name, func(t *testing.T) {
			dir := smallDisk(t, "size=50g")
			m := start(testcluster.New(t), dir)
			testcluster.WaitFor(t, "the master assigns", func() error {
				return testcluster.Do(http.MethodGet, m.URL("/dir/assign"), "").Want(http.StatusOK)
			})
			for i := range 20 {
				submit(t, m.URL(fmt.Sprintf("/submit?collection=c%d", i)), "hello.txt", hello).Field(t, "fid")
			}
		})
	}
}
