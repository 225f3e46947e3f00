//go:build integration

package testcluster_test

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// TestGroupHasAccessToData restarts a store after its directory was changed as Kubernetes does for an fsGroup.
func TestGroupHasAccessToData(t *testing.T) {
	t.Parallel()
	const warning = "group has access to the secret"
	c := testcluster.New(t)
	m, v := c.StartServer()
	c.WaitWritable()
	fid := testcluster.Do(http.MethodPost, m.URL("/submit"), "kept").Field(t, "fid")
	m.Kill()
	if out, err := exec.Command("sh", "-c", `chmod -R g+rw "$0" && find "$0" -type d -exec chmod g+xs {} +`, v.Dir).CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	m.Restart()
	testcluster.WaitFor(t, "the blob is served", func() error { return testcluster.Do(http.MethodGet, v.URL("/"+fid), "").Want(http.StatusOK) })
	if n := strings.Count(m.Log(), warning); n != 1 {
		t.Errorf("%d warnings, want 1", n)
	}
}
