//go:build integration

package testcluster_test

import (
	"encoding/json"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// A store of raw blobs has no metadata that could remember the restore.
func TestAnInterruptedRestoreOfBlobsClosesTheStore(t *testing.T) {
	t.Parallel()
	newStore := func() *testcluster.Cluster {
		c := testcluster.New(t)
		c.StartMaster()
		c.StartVolume()
		return c
	}
	want := func(code int, text string, args ...string) {
		t.Helper()
		if run := testcluster.Start(t, args...); run.Wait() != code || !strings.Contains(run.Log(), text) {
			t.Fatalf("%s: want the exit code %d and %q:\n%s", args, code, text, run.Log())
		}
	}
	old, target, content := newStore(), t.TempDir(), noise(3_000_000)
	saved := newBlobs(t, old, "raw", "000")
	wantAnswer(t, testcluster.Do("PUT", old.Volumes[0].URL("/"+saved.first), content), 201, "")
	want(0, "is saved", "backup", "-all", "-master="+old.Masters[0].Addr, "-to="+target)

	for _, abandons := range []bool{false, true} {
		c := newStore()
		master, flag := c.Masters[0], "-master="+c.Masters[0].Addr
		awaitClosed := func() {
			testcluster.WaitFor(t, "a lookup names the restore", func() error {
				a := testcluster.Do("GET", master.URL("/dir/lookup?volumeId="+saved.volume), "")
				if !strings.Contains(string(a.Body), "restore") {
					return a.Err()
				}
				return a.Want(503)
			})
		}
		run := testcluster.Start(t, "restore", "-from="+target, flag, "-rate=10kB")
		testcluster.WaitFor(t, "the restore has raised the ids, so its mark is on the disk", func() error {
			var records wire.Records
			if a := testcluster.Do("GET", master.URL(wire.PathRecords), ""); json.Unmarshal(a.Body, &records) != nil || records.LastVolumeID == 0 {
				return a.Err()
			}
			return nil
		})
		awaitClosed()
		run.Kill()
		master.Kill()
		master.Restart()
		awaitClosed()
		wantAnswer(t, testcluster.Do("POST", master.URL("/dir/assign"), ""), 503, "restore")
		want(2, "restore from a backup is not finished", "status", flag)
		want(1, "Nothing can be checked until the restore", "check", flag)
		want(1, "is not finished", "backup", "-all", flag, "-to="+t.TempDir())
		if abandons {
			want(0, "is abandoned", "restore", "-abandon", flag)
		} else if want(0, "is restored", "restore", "-from="+target, flag); string(testcluster.Do("GET", c.Volumes[0].URL("/"+saved.first), "").Body) != content {
			t.Error("the blob is not restored")
		}
		newBlobs(t, c, "new", "000")
	}
}
