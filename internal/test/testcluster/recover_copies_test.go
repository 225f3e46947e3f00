//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/test/testcluster"
)

// TestMastersRecoveredWithOldRecords makes a cluster of a master whose records of a volume are older than its copies: a
// server that it takes for a member was left out since, and lacks what was written. It comes back first, and alone. What
// counts is what the others have.
func TestMastersRecoveredWithOldRecords(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	flags := []string{"-defaultReplication=001", "-repairDelay=1s"}
	c.StartMasters(3, flags...)
	for range 3 {
		c.StartVolume("-max=60")
	}
	leader := c.WaitLeader(c.Masters...)
	joined(t, c, leader, time.Now())
	survivor, stale := c.Others(leader)[0], c.Volumes[0]
	blobs, tries := map[string]string{}, 0 // by volume
	testcluster.WaitFor(t, "there are blobs in volumes on all servers, and the survivor knows these", func() error {
		tries++
		a := submit(t, leader.URL(fmt.Sprint("/submit?collection=c", tries%6)), "a.txt", "first")
		if err := a.Want(http.StatusCreated); err != nil {
			return err
		}
		fid := a.Field(t, "fid")
		volume, _, _ := strings.Cut(fid, ",")
		at, err := locations(survivor, volume)
		if err == nil && slices.Contains(at, stale.Addr) {
			blobs[volume] = fid
		}
		return errors.Join(err, atLeast(int64(len(blobs)), 4))
	})
	survivor.Kill()

	// A copy is lost and made again elsewhere, then the blob is written anew.
	stale.Kill()
	rest := c.Volumes[1:]
	var volume, fid string
	var now []string
	testcluster.WaitFor(t, "the other two have one of the volumes", func() error {
		for volume, fid = range blobs {
			var err error
			if now, err = locations(leader, volume); err == nil && len(now) == 2 && !slices.Contains(now, stale.Addr) {
				return nil
			}
		}
		return errors.New("none")
	})
	testcluster.WaitFor(t, "the blob is written anew", func() error {
		return testcluster.Do(http.MethodPut, "http://"+now[0]+"/"+fid, "second").Want(http.StatusCreated)
	})
	for _, s := range append(c.Others(survivor), rest...) {
		s.Kill()
	}

	recoverMaster(t, survivor)
	survivor.Restart("-peers=", "-repairDelay=2m")
	stale.Restart()
	testcluster.WaitFor(t, "the stale copy has been reported", func() error {
		a := testcluster.Do(http.MethodGet, survivor.URL("/dir/status"), "")
		if !strings.Contains(string(a.Body), `"Url":"`+stale.Addr+`"`) {
			return a.Err()
		}
		return nil
	})
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for begin := time.Now(); time.Since(begin) < 8*time.Second; <-tick.C { // a lease, after which it would be left alone, and more
		if a := followAll(survivor.URL("/" + fid)); a.Status == http.StatusOK {
			t.Fatalf("a server that was left out serves %q", a.Body)
		}
	}
	for _, v := range rest {
		v.Restart()
	}
	testcluster.WaitFor(t, "the volume is where it was last", func() error {
		at, err := locations(survivor, volume)
		slices.Sort(at)
		slices.Sort(now)
		if err == nil && !slices.Equal(at, now) {
			err = fmt.Errorf("it is on %v, and was on %v", at, now)
		}
		return err
	})
	for _, v := range rest {
		testcluster.WaitFor(t, v.Addr+" serves what was written last", func() error {
			a := testcluster.Do(http.MethodGet, v.URL("/"+fid), "")
			if string(a.Body) != "second" {
				return a.Err()
			}
			return nil
		})
	}
	testcluster.WaitFor(t, "the blob can be written", func() error {
		return testcluster.Do(http.MethodPut, "http://"+now[0]+"/"+fid, "third").Want(http.StatusCreated)
	})
	if !strings.Contains(survivor.Log(), "the recovery is over") {
		t.Error("the recovery has not ended")
	}
}
