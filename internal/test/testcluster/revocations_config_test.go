//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// configuredKey is a master, and a filer whose gateway has s3Key in its configuration.
type configuredKey struct {
	t             *testing.T
	cluster       *testcluster.Cluster
	master, filer *testcluster.Server
	gateway       string
	files         *machines
	secretFlag    string
}

func startKeyMaster(t *testing.T, flags ...string) *configuredKey {
	k := &configuredKey{t: t, cluster: testcluster.New(t), gateway: testcluster.FreeAddr(t), files: freeMachines(t, 1)}
	k.secretFlag = "-secretFile=" + k.files.secret
	k.master = k.cluster.StartMaster(append(flags, k.secretFlag)...)
	return k
}

func (k *configuredKey) startFiler(flags ...string) {
	k.filer = k.cluster.StartFiler(append(flags, "-s3", "-s3.port="+portIn(k.gateway), "-s3.config="+k.files.identities)...)
	k.await(http.MethodPut, http.StatusOK)
}

// await repeats a request for the bucket until it gets a status.
func (k *configuredKey) await(method string, status int) {
	k.t.Helper()
	testcluster.WaitFor(k.t, fmt.Sprint(method, " gets ", status), func() error { return s3Do(k.gateway, method, "/photos", "").Want(status) })
}

func (k *configuredKey) run(args ...string) {
	k.t.Helper()
	must(k.t, append(args, "-master="+k.master.Addr, k.secretFlag)...)
}

func (k *configuredKey) revoke() {
	k.run("key", "create", "stored", "-accessKey="+s3Key.AccessKey)
	k.run("key", "delete", "-yes", s3Key.AccessKey)
}

// A restarted gateway accepts the keys of its configuration until it hears of their revocation. Changes wait for the masters meanwhile.
func TestRevokedKeyChangesNothingWhenTheMastersReturn(t *testing.T) {
	t.Parallel()
	k := startKeyMaster(t)
	k.startFiler(k.secretFlag)
	changes := map[string]func() testcluster.Answer{
		"S3":    func() testcluster.Answer { return s3Do(k.gateway, http.MethodDelete, "/photos/a", "") },
		"filer": func() testcluster.Answer { return testcluster.Do(http.MethodPut, k.filer.URL("/empty"), "", s3Login) },
	}
	wantAnswer(t, changes["S3"](), http.StatusNoContent, "")
	wantAnswer(t, changes["filer"](), http.StatusCreated, "")
	k.revoke()
	k.master.Term()
	k.filer.Term()
	k.filer.Restart()
	k.await(http.MethodGet, http.StatusOK)
	var clients sync.WaitGroup
	defer clients.Wait()
	for port, change := range changes {
		clients.Go(func() {
			a := change()
			for end := time.Now().Add(testcluster.Patience); a.Status == http.StatusServiceUnavailable && time.Now().Before(end); {
				a = change()
			}
			if a.Status != http.StatusUnauthorized && a.Status != http.StatusForbidden {
				t.Errorf("%s: the revoked key gets %v", port, a.Want(http.StatusForbidden))
			}
		})
	}
	k.master.Restart()
}

func TestRevokedKeyCreatesNoBucketAtANewGateway(t *testing.T) {
	t.Parallel()
	k := startKeyMaster(t)
	k.revoke()
	k.master.Term()
	testcluster.Start(t, "s3", "-port="+portIn(k.gateway), "-master="+k.master.Addr, "-dir="+t.TempDir(), k.secretFlag, "-config="+k.files.identities)
	k.await(http.MethodGet, http.StatusNotFound)
	wantAnswer(t, s3Do(k.gateway, http.MethodPut, "/photos", ""), http.StatusServiceUnavailable, "its masters")
	k.master.Restart()
	k.await(http.MethodPut, http.StatusForbidden)
}

func TestRevocationsReachAGatewayWithoutTheSecret(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"none": nil, "another": {"-secretFile=" + freeMachines(t, 1).secret, "-secretOptional"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := startKeyMaster(t, "-secretOptional")
			k.startFiler(flags...)
			k.run("shell", "-c", "user.set -actions=Read test; user.disable test")
			k.await(http.MethodGet, http.StatusForbidden)
			k.run("shell", "-c", "user.disable -undo test")
			k.await(http.MethodGet, http.StatusOK)
			k.revoke()
			k.await(http.MethodGet, http.StatusForbidden)
		})
	}
}

func TestStatusNamesAServerThatWaitsForTheKeys(t *testing.T) {
	t.Parallel()
	k := startKeyMaster(t, "-secretOptional")
	var refuses atomic.Bool
	toMaster := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: k.master.Addr})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == wire.PathS3Keys && refuses.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		toMaster.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	k.startFiler("-master=" + proxy.Listener.Addr().String())
	k.filer.Term()
	k.revoke()
	refuses.Store(true)
	k.filer.Restart()

	const reason = "reported the revoked keys"
	waitForText(t, &testcluster.Server{Addr: k.gateway}, "/readyz", reason)
	waitForText(t, k.filer, "/readyz", reason)
	wantAnswer(t, s3Do(k.gateway, http.MethodDelete, "/photos", ""), http.StatusServiceUnavailable, reason)
	awaitRefusals(t, []string{"-master=" + k.master.Addr}, "not ready", reason)

	refuses.Store(false)
	k.await(http.MethodDelete, http.StatusForbidden)
	testcluster.WaitFor(t, "the problem ends", func() error {
		if out, _ := weed(t, "status", "-master="+k.master.Addr); strings.Contains(out, "not ready") {
			return fmt.Errorf("the status is:\n%s", out)
		}
		return nil
	})
}
