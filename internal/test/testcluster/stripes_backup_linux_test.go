//go:build integration

package testcluster_test

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/client"
	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
)

// wantTool runs a tool with the store's secret, and checks its exit code and a text of its output.
func (s *stripedStore) wantTool(at testcluster.Place, code int, text string, words ...string) {
	s.t.Helper()
	run := testcluster.StartAt(s.t, at, append(words, "-secretFile="+s.secret)...)
	// On a busy machine, a restore that encodes volumes takes longer than the usual patience.
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*testcluster.Patience)
	defer cancel()
	for waits := true; waits; {
		waits = !ended(&testcluster.Server{Process: run}) && pause.For(ctx, 50*time.Millisecond)
	}
	if got := run.Wait(); got != code || !strings.Contains(run.Log(), text) {
		s.t.Fatalf("weed %s: exit code %d, want %d and %q:\n%s", words, got, code, text, run.Log())
	}
}

// countColumns returns the columns with fragments that servers report.
func (s *stripedStore) countColumns() (n int) {
	s.t.Helper()
	trust, err := client.ReadSecret(s.secret)
	s.must(err)
	c, err := client.New(client.Config{Masters: []string{s.m.at.Addr}, Trust: trust})
	s.must(err)
	defer c.Close()
	var all []client.Volume
	testcluster.WaitFor(s.t, "the masters list the volumes", func() (err error) {
		all, err = c.VolumeList(s.t.Context())
		return err
	})
	for _, v := range all {
		if v.Column.Set != 0 && len(v.Copies) > 0 && v.Copies[0].FileCount > 0 {
			n++
		}
	}
	return n
}

func TestStripesAreSavedWithTwoDeadDisks(t *testing.T) {
	t.Parallel()
	s, saved := newStripedStore(t, 1, 0), filepath.Join(t.TempDir(), "backup")
	now, older := testcluster.Place{}, testcluster.Place{Wrap: released(t, "0.6.0")}
	s.start(s.m, 8, "-survive=2", "-secretFile="+s.secret)
	s.open()
	s.awaitMargin(s.m, 2)
	master, load := "-master="+s.m.at.Addr, s.startLoad()
	backUp := func() { s.wantTool(now, 0, "", "backup", "-all", "-to="+saved, "-keep=1", master) }
	backUp()
	load.stop()
	s.wantTool(older, 1, "stripes", "backup", "-all", "-to="+t.TempDir(), master)
	s.wantTool(older, 1, "upgrade weed", "backup", "-all", "-to="+saved, "-keep=1", master)
	s.wantTool(older, 1, "upgrade weed", "restore", "-from="+saved, "-dir="+t.TempDir())

	large := noiseFor("large", 3<<20+1)
	s.await(http.MethodPut, "/large", large, withSSE)
	for _, fragment := range s.putStriped("late")[4:6] {
		logs, _ := filepath.Glob(fmt.Sprintf("%s/d?/%d.dat", s.m.dir, fragment.FID.Volume))
		disk := int(filepath.Base(filepath.Dir(logs[0]))[1] - '0')
		s.unplug(s.m, disk)
		s.signalDisk(disk, syscall.SIGKILL)
	}
	s.await(http.MethodPut, "/small", "the store serves again")
	s.countColumns()
	backUp()
	s.wantTool(now, 0, "", "backup", "-verify", "-to="+saved)
	s.await(http.MethodDelete, "/late", "")
	s.wantTool(now, 0, "1 restored", "restore", "-from="+saved, "-bucket="+objectBucket[1:], "-object=late", master)
	s.wantTool(now, 1, "has no such", "restore", "-from="+saved, "-bucket="+objectBucket[1:], "-object=lat", master)
	s.wantStriped("late")
	s.await(http.MethodDelete, "/large", "")
	s.wantTool(now, 0, "1 restored", "restore", "-from="+saved, "-bucket="+objectBucket[1:], master)
	if string(s.await(http.MethodGet, "/large", "").Body) != large {
		t.Error("the restored bucket has other bytes")
	}
	s.m.Kill()

	for _, disks := range []int{8, 5, 1} {
		t.Run(fmt.Sprint(disks), func(t *testing.T) {
			fresh := newStripedStore(t, 1, 0)
			if fresh.secret = s.secret; disks == 1 {
				fresh.wantTool(now, 0, "is restored", "restore", "-from="+saved, "-dir="+fresh.m.dir)
				fresh.alone(fresh.m, "-dir="+fresh.m.dir, "-s3.config="+fresh.identities, quickScrubs, "-secretFile="+s.secret)
			} else {
				fresh.start(fresh.m, disks, "-survive=2", quickScrubs, "-master.repairDelay=10m", "-secretFile="+s.secret)
				fresh.awaitHealth()
				fresh.wantTool(now, 0, "is restored", "restore", "-from="+saved, "-master="+fresh.m.at.Addr)
				if n := fresh.countColumns(); n%8 != 0 || (n > 0) != (disks == 8) {
					t.Errorf("the restore has ended with %d columns", n)
				}
				fresh.awaitMargin(fresh.m, 2)
			}
			fresh.wantStriped("first")
			fresh.wantStriped("late")
			if string(fresh.await(http.MethodGet, "/large", "").Body) != large {
				t.Error("the encrypted object has other bytes")
			}
			load.store = fresh
			load.judge()
			fresh.await(http.MethodDelete, "/first", "")
			fresh.awaitShell(fresh.m, "check -deep", "OK: every byte")
			fresh.wantTool(now, 0, "", "backup", "-all", "-to="+t.TempDir(), "-master="+fresh.m.at.Addr)
		})
	}
}
