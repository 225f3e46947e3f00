//go:build integration

package testcluster_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weed/internal/test/testcluster"
	"weed/s3/request"
	"weed/s3/signature"
)

// saveState copies the directory of a master. The returned function restarts the master on that copy.
func (s *checkedStore) saveState(master *testcluster.Server) (setBack func()) {
	saved := filepath.Join(s.t.TempDir(), "master")
	master.Term()
	s.must(os.CopyFS(saved, os.DirFS(master.Dir)))
	master.Restart()
	return func() {
		master.Kill()
		s.must(errors.Join(os.RemoveAll(master.Dir), os.Rename(saved, master.Dir)))
		master.Restart()
	}
}

func TestGatewayNoticesOtherKeysOfTheSameRevision(t *testing.T) {
	t.Parallel()
	s, master := startSeparateServers(t, 0, "")
	create := func(name string) {
		s.awaitShell(s.m, "s3.key.create -actions=Admin -secretKey=secret-of-both -accessKey="+name+" "+name)
	}
	await := func(name string, status int) {
		testcluster.WaitFor(t, "the gateway judges the key "+name, func() error {
			key, h := signature.Signer{AccessKey: name, Secret: "secret-of-both", Region: "x"}, request.Head{Method: http.MethodGet, Host: s.m.s3}
			h.SetTarget("/")
			_, err := key.Sign(&h, "UNSIGNED-PAYLOAD", time.Now())
			s.must(err)
			var headers []string
			for _, f := range h.Fields {
				headers = append(headers, f.Name+": "+f.Value)
			}
			return testcluster.Do(http.MethodGet, "http://"+s.m.s3+"/", "", headers...).Want(status)
		})
	}
	create("first")
	setBack := s.saveState(master)
	create("stale")
	await("stale", http.StatusOK)

	s.filer.Pause() // so it never sees the lower revision
	setBack()
	create("fresh")
	s.filer.Resume()
	await("stale", http.StatusForbidden)
	await("fresh", http.StatusOK)
}
