//go:build integration

package testcluster_test

import (
	"crypto/md5"
	"encoding/base64"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"weed/internal/test/testcluster"
)

const tenYears = 10 * 365 * 24 * time.Hour

func (m *machine) bootWithClock(shift time.Duration) {
	m.Term()
	m.SetClock(shift)
	m.Restart()
}

func confirmation(shift time.Duration) string {
	return "clock.confirm " + time.Now().Add(shift).UTC().Format(time.DateOnly)
}

// mortals is a store with one of each thing that expires.
type mortals struct {
	*machines
	*machine
	locked, upload string // targets at the gateway
}

// await repeats a request until it has a status.
func (s *mortals) await(status int, what string, send func() testcluster.Answer) (a testcluster.Answer) {
	s.t.Helper()
	testcluster.WaitFor(s.t, what, func() error {
		a = send()
		return a.Want(status)
	})
	return a
}

func (s *mortals) object(status int, method, target, body string, headers ...string) testcluster.Answer {
	s.t.Helper()
	return s.await(status, method+" "+target, func() testcluster.Answer { return s3Do(s.s3, method, target, body, headers...) })
}

func (s *mortals) file(status int, method, target, body string) {
	s.t.Helper()
	s.await(status, method+" "+target, func() testcluster.Answer { return testcluster.Do(method, "http://"+s.filerAt+target, body, s3Login) })
}

func (s *mortals) says(command, text string) {
	s.t.Helper()
	testcluster.WaitFor(s.t, command+" says "+text, func() error {
		if out, _ := s.shell(s.machine, command); !strings.Contains(out, text) {
			return errors.New(out)
		}
		return nil
	})
}

func (s *mortals) fill() {
	// A day has a second here, so the objects live for 27 hours, and the objects of 1970 for one hour.
	const rules = `<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration><Days>100000</Days></Expiration>` +
		`<AbortIncompleteMultipartUpload><DaysAfterInitiation>100000</DaysAfterInitiation></AbortIncompleteMultipartUpload>` +
		`<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule>` +
		`<Rule><Status>Enabled</Status><Filter><Prefix>of1970</Prefix></Filter><Expiration><Days>3600</Days></Expiration>` +
		`<AbortIncompleteMultipartUpload><DaysAfterInitiation>3600</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule></LifecycleConfiguration>`
	sum := md5.Sum([]byte(rules))
	s.object(200, http.MethodPut, "/vault", "", "X-Amz-Bucket-Object-Lock-Enabled: true")
	s.object(200, http.MethodPut, "/vault?lifecycle", rules, "Content-MD5: "+base64.StdEncoding.EncodeToString(sum[:]))
	s.locked = "/vault/k?versionId=" + s.object(200, http.MethodPut, "/vault/k", "old", "X-Amz-Object-Lock-Mode: COMPLIANCE",
		"X-Amz-Object-Lock-Retain-Until-Date: "+time.Now().AddDate(7, 0, 0).UTC().Format(time.RFC3339)).Header.Get("X-Amz-Version-Id")
	s.object(200, http.MethodPut, "/vault/k", "new")
	s.upload = s.openUpload("/vault/open")
	s.file(201, http.MethodPut, "/mortal?ttl=1y", "mortal")
}

func (s *mortals) openUpload(target string) string {
	return target + "?uploadId=" + string(regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindSubmatch(s.object(200, http.MethodPost, target+"?uploads", "").Body)[1])
}

func (s *mortals) wantAll(status int) {
	s.t.Helper()
	for _, target := range []string{"/vault/k", s.locked, s.upload} {
		s.object(status, http.MethodGet, target, "")
	}
	s.file(status, http.MethodGet, "/mortal", "")
}

// awaitExpiry waits until the rules have removed a version that is made due now. Its key comes last, so a whole pass has seen the others.
func (s *mortals) awaitExpiry(version string) {
	s.t.Helper()
	const off = `<LegalHold><Status>OFF</Status></LegalHold>`
	sum := md5.Sum([]byte(off))
	s.object(200, http.MethodPut, version+"&legal-hold", off, "Content-MD5: "+base64.StdEncoding.EncodeToString(sum[:]))
	s.object(404, http.MethodGet, version, "")
}

func (s *mortals) heldVersion() string {
	id := s.object(200, http.MethodPut, "/vault/z", "old", "X-Amz-Object-Lock-Legal-Hold: ON").Header.Get("X-Amz-Version-Id")
	s.object(200, http.MethodPut, "/vault/z", "new")
	return "/vault/z?versionId=" + id
}

func TestAClockThatJumpsDeletesNothing(t *testing.T) {
	t.Parallel()
	c := freeMachines(t, 1)
	s := &mortals{machines: c, machine: c.all[0]}
	c.alone(s.machine, "-secretFile="+c.secret, "-s3.config="+c.identities, "-s3.lifecycleDay=1s")
	s.fill()
	first, second := s.heldVersion(), s.heldVersion()

	s.bootWithClock(time.Until(time.Unix(0, 0)))
	s.file(201, http.MethodPut, "/of1970?ttl=1h", "in a new volume")
	s.object(200, http.MethodPut, "/vault/of1970", "object")
	upload := s.openUpload("/vault/of1970")
	s.says("status", "1970-01-01")

	s.bootWithClock(20 * time.Hour) // the store was off for so long before its start in 1970
	s.says("status", "All is well")
	s.awaitExpiry(first)
	s.file(200, http.MethodGet, "/of1970", "")
	s.object(200, http.MethodGet, "/vault/of1970", "")
	s.object(200, http.MethodGet, upload, "")

	s.bootWithClock(tenYears)
	s.wantAll(200)
	s.object(403, http.MethodDelete, s.locked, "")
	s.says("status -json", `"kind":"clock_jumped"`)
	s.awaitExpiry(second)
	s.says(confirmation(0), "correct that clock")
	s.file(201, http.MethodPut, "/ahead?ttl=10M", "stamped with the later time")
	s.wantAll(200)

	s.says(confirmation(tenYears), "The trusted time is")
	s.wantAll(404)
	s.bootWithClock(tenYears)
	s.file(200, http.MethodGet, "/ahead", "")
	s.says(confirmation(tenYears), "was not in doubt")
}

func TestALeaderWithAWrongClockDeletesNothing(t *testing.T) {
	t.Parallel()
	c := freeMachines(t, 3)
	for _, m := range c.all {
		c.join(m, "-s3.lifecycleDay=1s")
	}
	s := &mortals{machines: c, machine: c.all[0]}
	c.awaitWell()
	s.fill()
	// The machine has only the others to learn the time from.
	s.SetClock(tenYears)
	c.wipe(s.machine)
	s.Restart()
	testcluster.WaitFor(t, "the master with the wrong clock leads", func() error {
		if out, _ := c.shell(s.machine, "cluster.transfer "+s.at.Addr); !strings.Contains(s.get("/cluster/status"), `"IsLeader":true`) {
			return errors.New(out)
		}
		return nil
	})
	s.says("status -json", `"kind":"clock_wrong"`)
	s.object(403, http.MethodDelete, s.locked, "")
	s.wantAll(200)
}
