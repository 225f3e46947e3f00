//go:build integration

package testcluster_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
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

// filledStore is a cluster whose disks were filled with blobs of one content.
type filledStore struct {
	*testcluster.Cluster
	content string
	fids    []string
}

// fillStore starts a volume server on a disk of 16 MB for each copy, and stores blobs until the disks are full.
func fillStore(t *testing.T, copies, blobBytes int, volumeFlags ...string) *filledStore {
	disks := make([]string, copies)
	for i := range disks {
		disks[i] = smallDisk(t, "size=16m")
	}
	noise := make([]byte, blobBytes)
	rand.NewChaCha8([32]byte{1}).Read(noise)
	s := &filledStore{Cluster: testcluster.New(t), content: string(noise)}
	s.StartMaster(fmt.Sprint("-defaultReplication=00", copies-1))
	for _, disk := range disks {
		s.StartVolume(append([]string{"-dir=" + filepath.Join(disk, "v")}, volumeFlags...)...)
	}
	s.WaitWritable()
	testcluster.WaitFor(t, "the disk is full", func() error {
		a := s.put()
		for ; a.Status == http.StatusCreated; a = s.put() {
			s.fids = append(s.fids, a.Field(t, "fid"))
		}
		if stored := len(s.fids) * blobBytes; stored < 13<<20 || !strings.Contains(string(a.Body), "The disk is full") {
			return fmt.Errorf("%d bytes are stored: %w", stored, a.Err())
		}
		return nil
	})
	return s
}

func (s *filledStore) put() testcluster.Answer {
	return testcluster.Do(http.MethodPost, s.Masters[0].URL("/submit"), s.content, "Content-Type: application/octet-stream")
}

// deleteShare deletes so many of each ten blobs.
func (s *filledStore) deleteShare(t *testing.T, tenths int) {
	var kept []string
	for i, fid := range s.fids {
		if i%10 >= tenths {
			kept = append(kept, fid)
			continue
		}
		expect(t, http.StatusAccepted, "*", http.MethodDelete, s.Volumes[0].URL("/"+fid), "")
	}
	s.fids = kept
}

func (s *filledStore) wantKept(t *testing.T) {
	for _, v := range s.Volumes {
		for _, fid := range s.fids {
			if a := testcluster.Do(http.MethodGet, v.URL("/"+fid), ""); string(a.Body) != s.content {
				t.Fatalf("%s on %s: status %d, %d bytes", fid, v.Addr, a.Status, len(a.Body))
			}
		}
	}
}

// TestFullSmallDiskTakesWritesAgain: after deletes a full disk takes a quarter of its size again, and nobody has to do anything.
func TestFullSmallDiskTakesWritesAgain(t *testing.T) {
	t.Parallel()
	oneVolume := []string{"-minFreeSpacePercent=1"} // fills the disk as the release 0.2.0 does
	for name, c := range map[string]struct {
		copies, blobBytes, tenths int
		flags                     []string
	}{
		"default flags":            {1, 8000, 5, nil},
		"one volume in two copies": {2, 200_000, 6, oneVolume},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := fillStore(t, c.copies, c.blobBytes, c.flags...)
			s.deleteShare(t, c.tenths)
			for range 4 << 20 / c.blobBytes {
				testcluster.WaitFor(t, "a put works", func() error { return s.put().Want(http.StatusCreated) })
			}
			s.wantKept(t)
		})
	}
}

// TestHollowVolumeIsCompactedAfterACrash kills a server between the holes and the end of the copy. It needs no master to finish.
func TestHollowVolumeIsCompactedAfterACrash(t *testing.T) {
	t.Parallel()
	s := fillStore(t, 1, 200_000, "-minFreeSpacePercent=1", "-compactionMBps=1")
	v := s.Volumes[0]
	logs := func(text string) func() error {
		return func() error {
			if !strings.Contains(v.Log(), text) {
				return fmt.Errorf("the log lacks %q", text)
			}
			return nil
		}
	}
	s.deleteShare(t, 6)
	testcluster.WaitFor(t, "holes are punched", logs("the space of deleted blobs was freed first"))
	v.Kill()
	s.Masters[0].Kill()
	v.Restart("-compactionMBps=0")
	testcluster.WaitFor(t, "the volume is compacted", logs("volume compacted"))
	s.wantKept(t)
}
