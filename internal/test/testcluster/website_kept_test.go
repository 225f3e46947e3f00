//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"weed/internal/test/testcluster"
)

// TestWebsiteIsKept takes a site from `weed server -disks` through a backup and a migration to `weed s3` and `weed filer -s3`.
func TestWebsiteIsKept(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m, port := c.all[0], portIn(testcluster.FreeAddr(t))
	secret, keys := "-secretFile="+c.secret, "-s3.config="+c.identities
	wantSite := func() {
		t.Helper()
		testcluster.WaitFor(t, "the site is served", func() error {
			r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.1:"+port+"/old", nil)
			r.Host, r.Close = "blog.localhost", true
			response, err := http.DefaultTransport.RoundTrip(r)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if to := response.Header.Get("Location"); to != "/new" {
				return fmt.Errorf("%s, to %q", response.Status, to)
			}
			return nil
		})
	}
	c.start(m, 3, secret, "-s3.website.port="+port)
	c.putObjects(m.s3, "/blog")
	wantAnswer(t, s3Do(m.s3, http.MethodPut, "/blog/old", "", "X-Amz-Website-Redirect-Location: /new"), http.StatusOK, "")
	c.awaitShell(m, "s3.bucket.website -publish blog", "is a website")
	wantSite()

	p := newBackupPage(t, c.machines)
	p.want(0, "is saved", backUpAll, "-server="+m.at.Addr)
	m.Kill()
	twin, restored := p.restore()
	restored.Term()
	dir := t.TempDir()
	migrateStore(t, 0, "The metadata has moved", "-from="+filepath.Join(restored.dir, "filer"), "-to="+dir)
	twin.alone(restored, secret, keys, "-s3=false", "-filer=false")

	common := []string{"-ip=127.0.0.1", "-port=" + portIn(testcluster.FreeAddr(t)), "-dir=" + dir, "-master=" + restored.at.Addr, secret}
	gateway := testcluster.Start(t, append([]string{"s3", "-website.port=" + port}, common...)...)
	wantSite()
	gateway.Term()
	testcluster.Start(t, append([]string{"filer", "-s3", "-s3.port=" + portIn(testcluster.FreeAddr(t)), "-s3.website.port=" + port}, common...)...)
	wantSite()
}
