//go:build integration

package testcluster_test

import (
	"net/http"
	"testing"

	"weed/internal/test/testcluster"
)

func TestBackupGoesOnWithoutASet(t *testing.T) {
	t.Parallel()
	s, master := startSeparateServers(t, 3, "")
	s.open()
	here, saved := testcluster.Place{}, t.TempDir()
	s.wantTool(here, 0, "is saved", "backup", "-all", "-to="+saved, "-master="+master.Addr)
	s.putStriped("lost")
	s.await(http.MethodPut, "/small", "new since the first point")
	// The small object is on only two of the three servers, and one of those has to stay.
	copies, err := s.client.Lookup(t.Context(), uint32(s.rows()["small"][0].FID.Volume))
	s.must(err)
	for _, server := range s.servers {
		if portIn(server.Addr) != portIn(copies[0].URL) {
			server.Kill()
		}
	}
	s.wantTool(here, 1, "the point is saved, but", "backup", "-all", "-to="+saved, "-master="+master.Addr)

	fresh, other := startSeparateServers(t, 3, s.secret)
	fresh.awaitShell(fresh.m, "store.list", fresh.m.filerAt)
	fresh.wantTool(here, 1, `1 file or object: "bkt/lost"`, "restore", "-from="+saved, "-master="+other.Addr)
	fresh.wantStriped("first")
	wantAnswer(t, fresh.await(http.MethodGet, "/small", ""), http.StatusOK, "new since the first point")
}
