package testcluster_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"testing"

	"weed/internal/testcluster"
)

// TestFullDiskVacuums fills a disk up to the room that is kept free and deletes some of it, less than the share that a
// vacuum begins at. Puts work again without anybody doing anything, and with two copies as with one.
func TestFullDiskVacuums(t *testing.T) {
	t.Parallel()
	for _, replication := range []string{"000", "001"} {
		t.Run(replication, func(t *testing.T) {
			t.Parallel()
			disks := make([]string, 2)
			c := testcluster.New(t)
			m := c.StartMaster("-garbageThreshold=0.9", "-defaultReplication="+replication)
			for i := range disks[:1+int(replication[2]-'0')] {
				disks[i] = smallDisk(t, "size=64m")
				c.StartVolume("-dir="+filepath.Join(disks[i], "v"), "-minFreeSpacePercent=30")
			}
			c.WaitWritable()
			var fids []string
			noise := make([]byte, 512<<10) // which nobody can compress
			rand.NewChaCha8([32]byte{1}).Read(noise)
			content := string(noise)
			put := func() bool {
				a := testcluster.Do(http.MethodPost, m.URL("/submit"), content, "Content-Type: application/octet-stream")
				if a.Status == http.StatusCreated {
					fids = append(fids, a.Field(t, "fid"))
				}
				return a.Status == http.StatusCreated
			}
			testcluster.WaitFor(t, "the disk is full", func() error {
				for put() {
				}
				if a := testcluster.Do(http.MethodPost, m.URL("/submit"), content); a.Status != http.StatusInsufficientStorage && a.Status != http.StatusNotFound {
					return fmt.Errorf("not yet: %w", a.Err())
				}
				return nil
			})
			if len(fids) < 50 {
				t.Fatalf("only %d blobs fit", len(fids))
			}
			// What is left fits into the room that is kept.
			for i := range fids[:len(fids)*8/10] {
				expect(t, http.StatusAccepted, "*", http.MethodDelete, c.Volumes[0].URL("/"+fids[i]), "")
			}
			testcluster.WaitFor(t, "puts work again", func() error {
				if !put() {
					return fmt.Errorf("the disk is full: %s", testcluster.Do(http.MethodGet, c.Volumes[0].URL("/status"), "").Body)
				}
				return nil
			})
		})
	}
}
