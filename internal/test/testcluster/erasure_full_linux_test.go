//go:build integration

package testcluster_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// Coded volumes fill four small disks. A fifth of the blobs is deleted, which is less than -garbageThreshold.
func TestFullDisksWithCodedVolumes(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	disks := []string{smallDisk(t, "size=12m"), smallDisk(t, "size=12m"), smallDisk(t, "size=12m"), smallDisk(t, "size=12m")}
	m := c.StartMaster("-defaultReplication=001", "-erasure=auto")
	for _, disk := range disks {
		awaitText(t, "the servers", pageOf(m, "/dir/status"), c.StartVolume("-dir="+disk).Addr)
	}
	noise := make([]byte, 50_000)
	rand.NewChaCha8([32]byte{1}).Read(noise)
	s := &filledStore{Cluster: c, content: string(noise)}
	fillUp := func() (stored int) {
		for a := s.put(); a.Status == http.StatusCreated; a = s.put() {
			s.fids, stored = append(s.fids, a.Field(t, "fid")), stored+1
		}
		return stored
	}
	c.WaitWritable()
	calm := 0
	testcluster.WaitFor(t, "the disks are full, and nothing more is encoded", func() error {
		stored, status := fillUp(), string(testcluster.Do(http.MethodGet, m.URL("/vol/erasure"), "").Body)
		if calm++; stored > 0 || strings.Contains(status, `"doing"`) {
			calm = 0
		}
		if calm < 20 {
			return fmt.Errorf("%d blobs are stored: %.500s", len(s.fids), status)
		}
		return nil
	})
	before := len(s.fids)
	var kept []string
	for i, fid := range s.fids {
		if i%5 != 0 {
			kept = append(kept, fid)
			continue
		}
		testcluster.WaitFor(t, "a delete works", func() error { return followDelete(m, fid) })
	}
	s.fids = kept
	for percent := 81; percent <= 90; percent++ { // the volumes are vacuumed one at a time
		testcluster.WaitFor(t, "more of the deleted space takes blobs again", func() error {
			if fillUp(); len(s.fids) < before*percent/100 {
				return fmt.Errorf("%d blobs, and %d before: %s", len(s.fids), before, testcluster.Do(http.MethodGet, m.URL("/vol/erasure"), "").Body)
			}
			return nil
		})
	}
	t.Logf("%d blobs filled the disks, and %d are there now", before, len(s.fids))
	for _, fid := range kept {
		testcluster.WaitFor(t, fid+" is read", func() error {
			if a := followAll(m.URL("/" + fid)); string(a.Body) != s.content {
				return fmt.Errorf("status %d with %d bytes", a.Status, len(a.Body))
			}
			return nil
		})
	}
}

func followDelete(m *testcluster.Server, fid string) error {
	volume, _, _ := strings.Cut(fid, ",")
	at, err := locations(m, volume)
	if err != nil {
		return err
	}
	return testcluster.Do(http.MethodDelete, "http://"+at[0]+"/"+fid, "").Want(http.StatusAccepted)
}
