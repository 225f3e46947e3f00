//go:build integration

package testcluster_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// The deletion of a collection would remove locked versions. So the master refuses it until their bucket is deleted.
func TestLockedCollectionIsKept(t *testing.T) {
	t.Parallel()
	c := newMachines(t, 1, func() testcluster.Place { return testcluster.FreePlace(t) })
	m := c.all[0]
	c.alone(m, "-secretFile="+c.secret, "-s3.config="+c.identities)
	run := func(command string) func() error {
		return func() error {
			if out, code := c.shell(m, command); code != 0 {
				return errors.New(out)
			}
			return nil
		}
	}
	send := func(status int, method, target, body string, headers ...string) (a testcluster.Answer) {
		t.Helper()
		testcluster.WaitFor(t, method+" "+target, func() error {
			a = s3Do(m.s3, method, target, body, headers...)
			return a.Want(status)
		})
		return a
	}
	testcluster.WaitFor(t, "a rule", run("fs.configure -prefix=/buckets/vault/ -collection=records"))
	send(http.StatusOK, http.MethodPut, "/vault", "", "X-Amz-Bucket-Object-Lock-Enabled: true")
	content := someObjects["/medium"]
	version := "/vault/k?versionId=" + send(http.StatusOK, http.MethodPut, "/vault/k", content,
		"X-Amz-Object-Lock-Mode: GOVERNANCE", "X-Amz-Object-Lock-Retain-Until-Date: 2200-01-01T00:00:00Z").Header.Get("X-Amz-Version-Id")

	const remove = "collection.delete -yes records"
	refused := func() error {
		out, code := c.shell(m, remove)
		if code == 0 {
			t.Fatalf("the collection was deleted: %s", out)
		}
		if !strings.Contains(out, "the bucket vault, which has object lock") {
			return errors.New(out)
		}
		return nil
	}
	testcluster.WaitFor(t, "a refusal", refused)
	m.Kill()
	m.Restart()
	testcluster.WaitFor(t, "a refusal after a restart", refused)
	if got := send(http.StatusOK, http.MethodGet, version, ""); string(got.Body) != content {
		t.Errorf("the locked version has %d other bytes", len(got.Body))
	}

	send(http.StatusNoContent, http.MethodDelete, version, "", "X-Amz-Bypass-Governance-Retention: true")
	send(http.StatusNoContent, http.MethodDelete, "/vault", "")
	testcluster.WaitFor(t, "the collection is deleted", run(remove))
}
