// Package miniotest runs a real MinIO for a test, on loopback and on data of its own, and MinIO's client mc against any S3 server.
//
// "make stores" installs the programs.
//
//	server := miniotest.Start(t)
//	server.MC("mb", miniotest.Alias+"/photos")
package miniotest

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/internal/test/freeport"
	"weed/internal/test/need"
	"weed/internal/test/testproc"
)

const (
	// Alias is the name by which mc knows the server of a Client.
	Alias = "store"
	// KMSKey is the name of the only key of MinIO's KMS.
	KMSKey = "test-key"

	timeout = 2 * time.Minute
)

// Program returns the path of a program that "make stores" installs: minio, mc, garage, or SeaweedFS's weed.
func Program(t testing.TB, name string) string {
	t.Helper()
	return need.Cached(t, "stores/bin/"+name)
}

// Client runs mc against one server with one key. Many goroutines may use it at once.
type Client struct {
	Endpoint             string // such as http://127.0.0.1:43210
	AccessKey, SecretKey string

	t             testing.TB
	program, home string
}

// NewClient returns a client of any S3 server.
func NewClient(t testing.TB, endpoint, accessKey, secretKey string) *Client {
	t.Helper()
	return &Client{Endpoint: endpoint, AccessKey: accessKey, SecretKey: secretKey, t: t, program: Program(t, "mc"), home: t.TempDir()}
}

// Try runs mc, and returns its standard output and error output together. The arguments call the server Alias.
func (c *Client) Try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.program, append([]string{"--quiet", "--no-color"}, args...)...)
	cmd.Dir = c.home
	cmd.Env = []string{"HOME=" + c.home, "PATH=" + os.Getenv("PATH"), "MC_UPDATE=off",
		"MC_HOST_" + Alias + "=" + strings.Replace(c.Endpoint, "://", "://"+c.AccessKey+":"+c.SecretKey+"@", 1)}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// MC is Try for a command that must succeed.
func (c *Client) MC(args ...string) string {
	c.t.Helper()
	out, err := c.Try(args...)
	if err != nil {
		c.t.Fatalf("mc %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// File writes a file that mc is to read, and returns its path.
func (c *Client) File(content string) string {
	c.t.Helper()
	path := filepath.Join(c.home, rand.Text())
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// Server is a MinIO with one drive. Its Client has the root user's key.
type Server struct {
	*Client
	Drive   string // the directory of its data
	process *testproc.Process
}

// Start starts an empty server, which ends with the test. It has a KMS, and makes no connections of its own.
// env adds to its environment, as NAME=VALUE.
func Start(t testing.TB, env ...string) *Server {
	t.Helper()
	program, addr, dir := Program(t, "minio"), freeport.Addr(t), t.TempDir()
	s := &Server{Client: NewClient(t, "http://"+addr, "minio-root", rand.Text()), Drive: filepath.Join(dir, "data")}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	kmsKey := make([]byte, 32)
	rand.Read(kmsKey)
	cmd := exec.Command(program, "server", "--quiet", "--address="+addr, s.Drive)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = append([]string{"HOME=" + dir, "MINIO_ROOT_USER=" + s.AccessKey, "MINIO_ROOT_PASSWORD=" + s.SecretKey,
		"MINIO_KMS_SECRET_KEY=" + KMSKey + ":" + base64.StdEncoding.EncodeToString(kmsKey),
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off"}, env...)
	if s.process, err = testproc.Start(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	if !s.awaitReady() {
		text, _ := os.ReadFile(log.Name())
		t.Fatalf("MinIO has not become ready:\n%s", text)
	}
	return s
}

// Kill ends the process with SIGKILL.
func (s *Server) Kill() { s.process.Kill() }

// awaitReady asks the probe that fails until MinIO has loaded its buckets and users. MinIO listens long before.
func (s *Server) awaitReady() bool {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: timeout}
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.After(timeout); ; {
		if response, err := client.Get(s.Endpoint + "/minio/health/cluster"); err == nil {
			_ = response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return true
			}
		}
		select {
		case <-poll.C:
		case <-s.process.Done():
			return false
		case <-deadline:
			return false
		}
	}
}
