//go:build integration

package testcluster_test

import (
	"net/http"
	"testing"

	"weed/internal/test/testcluster"
)

// TestDataOf060 reads what the release 0.6.0 has stored: shards with garbage, the mark of a lost record, and a bucket that drops the slash.
func TestDataOf060(t *testing.T) {
	t.Parallel()
	check := func(s *frozenStore, m *machine, lostStatus int) {
		s.checkRaisedVault()
		for _, path := range []string{"/slash/a", "/slash//a"} {
			s.wantContent(s.await("first", http.MethodGet, path, ""), repeatedLine("slash", 100))
		}
		for name, want := range map[string]struct{ status, bytes int }{
			"garbage": {http.StatusNotFound, 0}, "coded": {http.StatusOK, 900_000},
			"before": {http.StatusOK, 9000}, "lost": {lostStatus, 9000}, "after": {http.StatusOK, 9000},
		} {
			testcluster.WaitFor(s.T, "the blob "+name, func() error {
				a := testcluster.Do(http.MethodGet, "http://"+m.at.Addr+"/"+s.file("fids/"+name), "")
				if err := a.Want(http.StatusMovedPermanently); err != nil {
					return err
				}
				if a = testcluster.Do(http.MethodGet, a.Header.Get("Location"), ""); a.Status == http.StatusOK {
					s.wantContent(a, repeatedLine(name, want.bytes))
				}
				return a.Want(want.status)
			})
		}
	}
	t.Run("disks", func(t *testing.T) {
		t.Parallel()
		c := newDiskMachines(t, 1)
		s, _ := thaw(t, "0.6.0/disks", c.machines)
		m := c.all[0]
		c.alone(m, "-secretFile="+c.secret, "-dir="+t.TempDir(), "-disks="+m.dir+"/d{1...4}", "-disks.sameDevice")
		check(s, m, http.StatusInternalServerError)
		c.awaitShell(m, "erasure.status -json -collection=cold", `"state":"coded"`)
	})
	t.Run("backup", func(t *testing.T) {
		t.Parallel()
		s, c := thaw(t, "0.6.0/disks", freeMachines(t, 1))
		s.restoreIntoRunning(c)
		check(s, c.all[0], http.StatusOK)
	})
}
