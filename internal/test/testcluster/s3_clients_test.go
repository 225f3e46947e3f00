//go:build integration

package testcluster

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/need"
	"weed/internal/test/testcert"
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
	// How a body arrives and how it is stored have little to do with each other, so CI runs two of the four pairs.
	stores := []string{"http-stripes", "https"}
	if *s3All {
		stores = append(stores, "http", "https-stripes")
	}
	for _, name := range stores {
		start := startS3
		scheme, striped := strings.CutSuffix(name, "-stripes")
		if striped {
			start = startStripedS3
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cert, err := testcert.Write(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			var flags []string
			if scheme == "https" {
				flags = []string{"-s3.cert=" + cert.CertFile, "-s3.key=" + cert.KeyFile}
			}
			url := scheme + "://" + start(t, flags...)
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

// TestBoto3 is the real client of the gate. It needs none of the other clients.
func TestBoto3(t *testing.T) {
	t.Parallel()
	bin := need.Cached(t, "boto3/bin")
	cert, err := testcert.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	here, err := filepath.Abs(filepath.Join("testdata", "s3"))
	if err != nil {
		t.Fatal(err)
	}
	url := "https://" + startS3(t, "-s3.cert="+cert.CertFile, "-s3.key="+cert.KeyFile)
	runS3Client(t, "boto.py", url, "PATH="+here+string(filepath.ListSeparator)+bin, "AWS_CA_BUNDLE="+cert.CertFile)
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
	return filepath.Dir(need.Cached(t, "s3-clients/installed"))
}
