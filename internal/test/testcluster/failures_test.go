//go:build integration

package testcluster_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// A rule that no server can keep is a cause that no check knows. Only the clients' failures show it.
func TestStatusFollowsWhatClientsGet(t *testing.T) {
	t.Parallel()
	c := freeMachines(t, 1)
	m, content := c.all[0], noise(100_000)
	c.alone(m, "-secretFile="+c.secret, "-s3.config="+c.identities)
	c.putObjects(m.s3, "/photos")
	awaitFailures := func(want string) (status string) {
		testcluster.WaitFor(t, "status names "+want, func() error {
			var code int
			if status, code = c.shell(m, "status -json"); code == 0 || !strings.Contains(status, `"kind":"requests_fail"`) || !strings.Contains(status, want) {
				return errors.New(status)
			}
			return nil
		})
		return status
	}
	putFile := func(target string) {
		wantAnswer(t, testcluster.Do(http.MethodPut, "http://"+m.filerAt+target, content, s3Login), http.StatusInsufficientStorage, "")
	}

	putFile("/wish?replication=200")
	c.awaitShell(m, "fs.configure -prefix=/far -replication=200; fs.configure -prefix=/buckets/photos/far -replication=200", "")
	wantAnswer(t, s3Do(m.s3, http.MethodPut, "/photos/far/private-name", content), http.StatusServiceUnavailable, "")
	if status := awaitFailures("(PutObject) at the S3 gateway"); strings.Contains(status, "at the filer") || strings.Contains(status, "private-name") {
		t.Errorf("status counts a client's impossible wish, or names an object: %s", status)
	}
	putFile("/far/file")
	awaitFailures("(write) at the filer")
}
