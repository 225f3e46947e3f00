//go:build integration

package testcluster_test

import (
	"errors"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

func TestIDsOfUsersSurviveARestore(t *testing.T) {
	t.Parallel()
	p, m := oneMachine(t)
	shell := func(c *machines, m *machine, script string) string {
		t.Helper()
		out, code := c.shell(m, script)
		if code != 0 {
			t.Fatal(out)
		}
		return out
	}
	wantAnswer(t, s3Do(m.s3, http.MethodPut, "/photos?policy",
		`{"Statement": {"Effect": "Allow", "Principal": "alice", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*"}}`), http.StatusNoContent, "")
	testcluster.WaitFor(t, "the masters know the gateway", func() error {
		if out := shell(p.cluster, m, "user.set carol; user.delete -yes carol"); strings.Contains(out, "Warning") || strings.Contains(out, "photos") {
			return errors.New(out)
		}
		return nil
	})
	out := shell(p.cluster, m, "user.set alice; user.set bob; user.delete -yes alice; user.set alice")
	if !strings.Contains(out, "a new user with that name: photos\n") || !regexp.MustCompile(`alice \(id alice~\w{6}\)`).MatchString(out) {
		t.Error(out)
	}
	users := shell(p.cluster, m, "user.list -json")
	p.want(0, "is saved", backUpAll, "-server="+m.at.Addr)

	other := p.twin(1)
	other.alone(other.all[0], "-secretFile="+other.secret, "-s3.config="+other.identities)
	testcluster.WaitFor(t, "a name is deleted in the empty cluster", func() error {
		if out, code := other.shell(other.all[0], "user.set bob; user.delete -yes bob"); code != 0 {
			return errors.New(out)
		}
		return nil
	})
	p.want(0, "is restored", "weed restore -from=/mnt/backup -master", "-server="+other.all[0].at.Addr)
	if got := shell(other, other.all[0], "user.list -json"); got != users || !strings.Contains(got, `"id":"bob"`) {
		t.Errorf("%s, want %s", got, users)
	}
}
