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
	fragments := s.putStriped("lost")
	s.await(http.MethodPut, "/small", "new since the first point")
	for _, fragment := range fragments[1:] {
		holder, _ := s.holder(fragment)
		holder.Kill()
	}
	s.wantTool(here, 1, "the point is saved, but", "backup", "-all", "-to="+saved, "-master="+master.Addr)

	fresh, other := startSeparateServers(t, 3, s.secret)
	fresh.awaitShell(fresh.m, "store.list", fresh.m.filerAt)
	fresh.wantTool(here, 1, `1 file or object: "bkt/lost"`, "restore", "-from="+saved, "-master="+other.Addr)
	fresh.wantStriped("first")
	wantAnswer(t, fresh.await(http.MethodGet, "/small", ""), http.StatusOK, "new since the first point")
}
