//go:build integration

package testcluster_test

import (
	"crypto/md5" //nolint:gosec // S3 requires it
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/pgtest"
	"weed/internal/test/testcluster"
)

// standbyStore is a filer with a gateway on a PostgreSQL server that has one standby.
type standbyStore struct {
	t                *testing.T
	primary, standby *pgtest.Server
	master, filer    *testcluster.Server
	gateway          string
}

func startStandbyStore(t *testing.T, synchronous bool) *standbyStore {
	s, c := &standbyStore{t: t, primary: pgtest.Start(t), gateway: testcluster.FreeAddr(t)}, testcluster.New(t)
	s.standby = s.primary.Standby(synchronous)
	s.master = c.StartMaster("-open")
	c.StartVolume("-max=20")
	c.WaitWritable()
	s.filer = c.StartFiler("-postgres="+pgtest.URL(s.primary.Addr()+","+s.standby.Addr(), "postgres"),
		"-s3", "-s3.port="+portIn(s.gateway), "-s3.config="+s3Config(t))
	s.await(http.StatusOK, http.MethodPut, "/photos", "")
	return s
}

// await repeats an S3 request until it gets a status.
func (s *standbyStore) await(status int, method, target, body string) (a testcluster.Answer) {
	s.t.Helper()
	testcluster.WaitFor(s.t, method+" "+target, func() error {
		a = s3Do(s.gateway, method, target, body)
		return a.Want(status)
	})
	return a
}

// failOver promotes the standby, which has been down.
func (s *standbyStore) failOver() {
	s.primary.Kill()
	s.standby.Restart()
	s.standby.Promote()
}

// awaitStatusText waits until weed status prints a text.
func awaitStatusText(t *testing.T, text string, flags ...string) {
	t.Helper()
	testcluster.WaitFor(t, "weed status shows "+text, func() error {
		if out, _ := weed(t, append([]string{"status"}, flags...)...); !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return fmt.Errorf("it prints:\n%s", out)
		}
		return nil
	})
}

func TestRetriesWaitForTheSynchronousStandby(t *testing.T) {
	t.Parallel()
	s, content := startStandbyStore(t, true), noise(100_000)
	begin := func(key string) (target, parts string) {
		id := regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindSubmatch(s.await(http.StatusOK, http.MethodPost, key+"?uploads", "").Body)
		target = key + "?uploadId=" + string(id[1])
		etag := s.await(http.StatusOK, http.MethodPut, target+"&partNumber=1", content).Header.Get("ETag")
		return target, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"
	}
	completed, parts := begin("/photos/completed")
	aborted, _ := begin("/photos/aborted")
	s.await(http.StatusOK, http.MethodPut, "/photos/deleted", content)
	s.await(http.StatusOK, http.MethodPut, "/photos/one-of-many", content)
	s.await(http.StatusOK, http.MethodPut, "/emptied", "")
	wantAnswer(t, testcluster.Do(http.MethodPut, s.filer.URL("/file"), content, s3Login), http.StatusCreated, "")
	s.await(http.StatusNoContent, http.MethodDelete, "/photos/missing", "")

	s.standby.Kill()
	stop := s.primary.InterruptWaits("pg_terminate_backend")
	s3 := func(method, target, body string, headers ...string) func() testcluster.Answer {
		return func() testcluster.Answer { return s3Do(s.gateway, method, target, body, headers...) }
	}
	file := func(method string) func() testcluster.Answer {
		return func() testcluster.Answer { return testcluster.Do(method, s.filer.URL("/file"), "", s3Login) }
	}
	const many = "<Delete><Object><Key>one-of-many</Key></Object></Delete>"
	sum := md5.Sum([]byte(many)) //nolint:gosec // S3 requires it
	for name, c := range map[string]struct {
		change, read func() testcluster.Answer
		visible      int // the status of read after the change
	}{
		"CompleteMultipartUpload": {s3(http.MethodPost, completed, parts), s3(http.MethodHead, "/photos/completed", ""), http.StatusOK},
		"AbortMultipartUpload":    {s3(http.MethodDelete, aborted, ""), s3(http.MethodGet, aborted, ""), http.StatusNotFound},
		"DeleteObject":            {s3(http.MethodDelete, "/photos/deleted", ""), s3(http.MethodHead, "/photos/deleted", ""), http.StatusNotFound},
		"DeleteObjects":           {s3(http.MethodPost, "/photos?delete", many, "Content-MD5: "+base64.StdEncoding.EncodeToString(sum[:])), s3(http.MethodHead, "/photos/one-of-many", ""), http.StatusNotFound},
		"CreateBucket":            {s3(http.MethodPut, "/created", ""), s3(http.MethodHead, "/created", ""), http.StatusOK},
		"DeleteBucket":            {s3(http.MethodDelete, "/emptied", ""), s3(http.MethodHead, "/emptied", ""), http.StatusNotFound},
		"DELETE at the filer":     {file(http.MethodDelete), file(http.MethodHead), http.StatusNotFound},
	} {
		attempt := func() {
			if a := c.change(); a.Status != http.StatusServiceUnavailable && !strings.Contains(string(a.Body), "<Code>ServiceUnavailable") {
				t.Errorf("%s without the standby: %d %s", name, a.Status, a.Body)
			}
		}
		testcluster.WaitFor(t, name+" is visible", func() error {
			attempt()
			return c.read().Want(c.visible)
		})
		attempt()
	}
	stop()

	s.failOver()
	for _, key := range []string{"/photos/deleted", "/photos/one-of-many"} {
		if string(s.await(http.StatusOK, http.MethodGet, key, "").Body) != content {
			t.Errorf("%s has returned with another content", key)
		}
	}
	s.await(http.StatusOK, http.MethodPost, completed, parts)
	s.await(http.StatusOK, http.MethodGet, "/photos/completed", "")
}

func TestFailoverToAnAsynchronousStandbyIsReported(t *testing.T) {
	t.Parallel()
	s := startStandbyStore(t, false)
	master := "-master=" + s.master.Addr
	awaitStatusText(t, "PostgreSQL has only asynchronous standbys", master)
	s.await(http.StatusOK, http.MethodPut, "/photos/replaced", noise(100_000))
	var written string
	s.primary.Query("postgres", "SELECT pg_current_wal_lsn()::text", &written)
	s.standby.Await("SELECT pg_last_wal_replay_lsn() >= '" + written + "'")

	s.standby.Kill()
	s.await(http.StatusOK, http.MethodPut, "/photos/replaced", noise(100_001))
	s.primary.Await("SELECT count(*) = 0 FROM weed_drops")
	s.failOver()
	awaitStatusText(t, "The last check has found that the data of 1 file or object is lost", master)

	s.await(http.StatusNoContent, http.MethodDelete, "/photos/replaced", "")
	awaitStatusText(t, "All is well", master)
}
