//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	"weed/internal/test/testcluster"
)

// Each layout begins with several volumes, so 24 layouts would take all slots. Every file ID is written only after all were assigned.
func TestManyLayoutsLeaveSlotsForOrdinaryWrites(t *testing.T) {
	t.Parallel()
	for _, replication := range []string{"000", "001"} {
		t.Run(replication, func(t *testing.T) {
			c := testcluster.New(t)
			m := c.StartMaster("-defaultReplication=" + replication)
			for range 1 + int(replication[2]-'0') {
				c.StartVolume("-max=60")
			}
			c.WaitWritable()
			assigned := make([]testcluster.Answer, 32)
			var clients sync.WaitGroup
			for i := range assigned {
				clients.Go(func() {
					assigned[i] = testcluster.Do(http.MethodGet, m.URL(fmt.Sprintf("/dir/assign?ttl=%dh", i+1)), "")
				})
			}
			clients.Wait()
			if err := testcluster.Do(http.MethodPost, m.URL("/submit?collection=ordinary"), "x").Want(http.StatusCreated); err != nil {
				t.Error(err)
			}
			for i, a := range assigned {
				err := a.Want(http.StatusOK)
				if err == nil {
					err = testcluster.Do(http.MethodPut, "http://"+a.Field(t, "url")+"/"+a.Field(t, "fid"), "x").Want(http.StatusCreated)
				}
				if err != nil {
					t.Fatalf("layout %d: %v", i, err)
				}
			}
		})
	}
}
