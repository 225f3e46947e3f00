//go:build !race

package testcluster

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/testcert"
	"weed/internal/wire"
)

var s3All = flag.Bool("s3.all", false, "let TestS3Clients also do what takes minutes")

// Programs in testdata/s3 that do what users do with their clients, in default settings.
var (
	s3Clients     = []string{"boto.py", "awssdk", "minio", "flow.js", "java.sh", "trees.sh 50 20000000", "restic.sh", "duplicity.sh", "tables.py"}
	s3LongClients = []string{"trees.sh 10000 20000000", "trees.sh 2 5000000000"}
)

// TestS3Clients lets clients that people have work with a whole server, over HTTP and over TLS: SDKs send their bodies in
// another form there. In CI a client that is missing is a failure.
//
// The race detector sees nothing here: the server is built without it.
func TestS3Clients(t *testing.T) {
	t.Parallel()
	installed := s3Tools(t)
	here, err := filepath.Abs(filepath.Join("testdata", "s3"))
	if err != nil {
		t.Fatal(err)
	}
	built := t.TempDir()
	build := exec.Command("go", "build", "-o", built, "./...")
	build.Dir = filepath.Join(here, "go")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the clients in Go: %v\n%s", err, out)
	}
	path := strings.Join([]string{here, built, filepath.Join(installed, "bin"), os.Getenv("PATH")}, string(filepath.ListSeparator))
	clients := s3Clients
	if *s3All {
		clients = append(clients, s3LongClients...)
	}
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			cert, err := testcert.Write(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			var flags []string
			if scheme == "https" {
				flags = []string{"-s3.cert=" + cert.CertFile, "-s3.key=" + cert.KeyFile}
			}
			url := scheme + "://" + startS3(t, flags...)
			for _, client := range clients {
				t.Run(client, func(t *testing.T) {
					t.Parallel()
					runS3Client(t, client, url, "PATH="+path,
						"AWS_CA_BUNDLE="+cert.CertFile, "SSL_CERT_FILE="+cert.CertFile, "NODE_EXTRA_CA_CERTS="+cert.CertFile,
						"NODE_PATH="+filepath.Join(installed, "node_modules"), "CLASSPATH="+filepath.Join(installed, "java", "*"))
				})
			}
		})
	}
}

// TestS3AdminClients lets mc and Terraform's AWS provider manage versions, locks, lifecycle and event rules. The provider is large, and waits
// for a minute until it trusts new rules. So only `make s3-admin-clients` runs this test.
func TestS3AdminClients(t *testing.T) {
	installed := os.Getenv("WEED_S3_ADMIN_CLIENTS")
	if installed == "" {
		t.Skip("make s3-admin-clients runs it")
	}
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
	installed := os.Getenv("WEED_S3_DJANGO")
	if installed == "" {
		t.Skip("make s3-django runs it")
	}
	script, err := filepath.Abs(filepath.Join("testdata", "s3", "django_files.py"))
	if err != nil {
		t.Fatal(err)
	}
	runS3Client(t, "python3 "+script, "http://"+startS3(t), "PATH="+filepath.Join(installed, "bin"))
}

// runS3Client runs a command line against the gateway at url. env must have the PATH in which the program is found.
func runS3Client(t *testing.T, client, url string, env ...string) {
	t.Helper()
	cmd := exec.Command("env", strings.Fields(client)...)
	cmd.Dir = t.TempDir()
	// Nothing of the caller's: a client without these would talk to AWS.
	cmd.Env = append([]string{"HOME=" + cmd.Dir, "TMPDIR=" + cmd.Dir, "LANG=C.UTF-8",
		"AWS_ACCESS_KEY_ID=TESTER", "AWS_SECRET_ACCESS_KEY=secret", "AWS_REGION=us-east-1", "AWS_DEFAULT_REGION=us-east-1",
		"AWS_EC2_METADATA_DISABLED=true", "AWS_ENDPOINT_URL=" + url, "S3_ENDPOINT_URL=" + url}, env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s%v of CPU", out, cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
}

// s3Tools returns where `make s3-tools` has installed clients.
func s3Tools(t *testing.T) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cache, "weed-ci", "s3-clients")
	if _, err := os.Stat(filepath.Join(dir, "installed")); err != nil {
		if os.Getenv("CI") != "" {
			t.Fatalf("%v: make s3-tools installs the clients", err)
		}
		t.Skipf("%v: make s3-tools installs the clients", err)
	}
	return dir
}
