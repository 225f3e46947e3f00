//go:build integration && long

package testcluster

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/need"
	"weed/internal/wire"
)

// TestS3AdminClients lets mc and Terraform's AWS provider manage versions, locks, lifecycle and event rules. The provider is large, and waits
// for a minute until it trusts new rules. So only `make s3-admin-clients` runs this test.
func TestS3AdminClients(t *testing.T) {
	installed := need.FromTarget(t, "WEED_S3_ADMIN_CLIENTS", "s3-admin-clients")
	here, err := filepath.Abs(filepath.Join("testdata", "s3"))
	if err != nil {
		t.Fatal(err)
	}
	path := strings.Join([]string{here, filepath.Join(installed, "bin"), os.Getenv("PATH")}, string(filepath.ListSeparator))
	url := "http://" + startS3(t, "-s3.lifecycleDay=1s")
	target := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(target.Close)
	WaitFor(t, "a target for events is created", func() error {
		return Do("POST", url+wire.PathTargets, `{"do":"set","name":"primary","url":"`+target.URL+`"}`, testerLogin, wire.HeaderForFiler+": 1").Want(200)
	})
	elsewhere := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("a client has tried to reach %s", r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(elsewhere.Close)
	for _, client := range []string{"mc.sh", "terraform.sh", "users.sh"} {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			// Go programs use no proxy for loopback. A request for any other host fails the test, and does not leave the machine.
			runS3Client(t, client, url, "PATH="+path, "HTTP_PROXY="+elsewhere.URL, "HTTPS_PROXY="+elsewhere.URL)
		})
	}
}

// TestS3Django stores public files with django-storages. Only `make s3-django` runs it.
func TestS3Django(t *testing.T) {
	installed := need.FromTarget(t, "WEED_S3_DJANGO", "s3-django")
	script, err := filepath.Abs(filepath.Join("testdata", "s3", "django_files.py"))
	if err != nil {
		t.Fatal(err)
	}
	runS3Client(t, "python3 "+script, "http://"+startS3(t), "PATH="+filepath.Join(installed, "bin"))
}
