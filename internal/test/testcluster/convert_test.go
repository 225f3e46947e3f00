//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/internal/test/seeded"
	"weed/internal/test/testcluster"
)

// TestConvertKilled kills the server while a directory becomes a bucket. In the end each file is an object with its content, and no
// chunk has leaked.
func TestConvertKilled(t *testing.T) {
	t.Parallel()
	const files = 1000
	src := filepath.Join(t.TempDir(), "photos")
	for i := range files {
		dir := filepath.Join(src, fmt.Sprintf("%02d", i%20))
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), fmt.Append(nil, i), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	c := testcluster.New(t)
	addr, filer := testcluster.FreeAddr(t), testcluster.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	_, filerPort, _ := net.SplitHostPort(filer)
	m, _ := c.StartServer("-s3", "-s3.port="+port, "-s3.config="+s3Config(t), "-filer", "-filer.port="+filerPort, "-volume.max=20")
	must(t, "filer.copy", "-c=32", src, "http://"+filer+"/buckets/")
	if a := s3Do(addr, http.MethodPut, "/photos", ""); a.Status != http.StatusConflict || !strings.Contains(string(a.Body), "s3.bucket.convert photos") {
		t.Errorf("a bucket over a directory: %d %s", a.Status, a.Body)
	}
	convert := func() (string, int) {
		return weed(t, "shell", "-master="+m.Addr, "-filer="+filer, "-c", "s3.bucket.convert -yes photos")
	}
	for range 3 {
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			convert()
		}()
		select { // at any moment of it
		case <-ended:
		case <-time.After(time.Duration(seeded.Rand.Int64N(int64(100 * time.Millisecond)))):
		}
		m.Kill()
		m.Restart()
		<-ended
	}
	testcluster.WaitFor(t, "the directory is a bucket", func() error {
		if text, code := convert(); code != 0 && !strings.Contains(text, "is an S3 bucket already") {
			return errors.New(text)
		}
		return nil
	})
	if text := must(t, "shell", "-master="+m.Addr, "-filer="+filer, "-c", "fs.du -json /buckets/photos"); !strings.Contains(text, fmt.Sprintf(`"files":%d,`, files)) {
		t.Errorf("the bucket: %s", text)
	}
	testcluster.WaitFor(t, "the gateway serves the bucket", func() error { return s3Do(addr, http.MethodHead, "/photos", "").Want(http.StatusOK) })
	for i := 0; i < files; i += 7 {
		if a := s3Do(addr, http.MethodGet, fmt.Sprintf("/photos/%02d/%d", i%20, i), ""); string(a.Body) != fmt.Sprint(i) {
			t.Fatalf("object %d: %v, %.200s", i, a.Err(), a.Body)
		}
	}
	testcluster.WaitFor(t, "fs.verify is clean", func() error {
		r, code := verify(t, m, &testcluster.Server{Process: m.Process, Addr: filer}, "-grace=0s")
		if code != 0 || r.Leaks+r.Dangling > 0 || r.Chunks != files {
			return fmt.Errorf("exit code %d, %+v", code, r)
		}
		return nil
	})
}
