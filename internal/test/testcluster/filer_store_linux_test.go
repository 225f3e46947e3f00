//go:build integration

package testcluster_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"weed/internal/test/redistest"
	"weed/internal/test/testcluster"
)

// TestServerRestartsOnFullDisk: master, volumes and filer.db share one disk that somebody else keeps full.
func TestServerRestartsOnFullDisk(t *testing.T) {
	t.Parallel()
	disk, addr := smallDisk(t, "size=32m"), testcluster.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	m, _ := testcluster.New(t).StartServer("-dir="+disk, "-filer", "-filer.port="+port)
	do := func(method, path, body string) testcluster.Answer {
		return testcluster.Do(method, "http://"+addr+path, body)
	}
	for i := range 3 {
		testcluster.WaitFor(t, "a file is stored", func() error { return do(http.MethodPut, fmt.Sprint("/", i), "text").Want(http.StatusCreated) })
	}
	// Commands take the free pages of the master's file, and what they may of its reserve.
	fill(t, filepath.Join(disk, "filler"))
	testcluster.WaitFor(t, "the master's disk is full", func() error {
		for range 500 {
			if testcluster.Do(http.MethodGet, m.URL("/dir/assign?count=1000000"), "").Status != http.StatusOK {
				return nil
			}
		}
		return errors.New("it still assigns")
	})
	for i := range 3 {
		m.Kill()
		fill(t, filepath.Join(disk, fmt.Sprint("filler", i)))
		m.Restart()
		testcluster.WaitFor(t, "the filer is ready", func() error { return do(http.MethodGet, "/readyz", "").Want(http.StatusOK) })
		testcluster.WaitFor(t, "a file is read", func() error { return do(http.MethodGet, fmt.Sprint("/", i), "").Want(http.StatusOK) })
		if a := do(http.MethodPost, "/dir/", ""); a.Status != http.StatusInsufficientStorage || !bytes.Contains(a.Body, []byte("(-dir) is full")) {
			t.Errorf("a write: %v", a.Err())
		}
		if err := do(http.MethodDelete, fmt.Sprint("/", i), "").Want(http.StatusAccepted); err != nil {
			t.Error(err)
		}
	}
	if err := os.Remove(filepath.Join(disk, "filler")); err != nil {
		t.Fatal(err)
	}
	testcluster.WaitFor(t, "writes are back", func() error { return do(http.MethodPut, "/new", "text").Want(http.StatusCreated) })
}

// TestFlippedKey: a key of filer.db has left its directory. Listing, save and fix fail and say why, and the other files stay.
func TestFlippedKey(t *testing.T) {
	t.Parallel()
	const files = 60
	c := testcluster.New(t)
	m, _ := c.StartServer()
	c.WaitWritable()
	f := c.StartFiler()
	for i := range files {
		if err := testcluster.Do(http.MethodPut, f.URL(fmt.Sprintf("/d/file-%02d", i)), "text").Want(http.StatusCreated); err != nil {
			t.Fatal(err)
		}
	}
	f.Term()
	name := filepath.Join(f.Dir, "filer.db")
	image, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	image[bytes.Index(image, []byte("file-05"))-1] ^= 0x40
	if err := os.WriteFile(name, image, 0o600); err != nil {
		t.Fatal(err)
	}
	f.Restart()
	if a := testcluster.Do(http.MethodGet, f.URL("/d/"), ""); a.Status != http.StatusInternalServerError || !bytes.Contains(a.Body, []byte("is damaged")) {
		t.Errorf("the listing: %v", a.Err())
	}
	saved := t.TempDir()
	for _, command := range []string{"fs.meta.save -o=" + filepath.Join(saved, "tree"), "fs.verify -fix -yes -grace=0s"} {
		if out, code := weed(t, "shell", "-master="+m.Addr, "-filer="+f.Addr, "-c", command); code == 0 || !strings.Contains(out, "from a backup") {
			t.Errorf("%s: exit code %d\n%s", command, code, out)
		}
	}
	if left, err := os.ReadDir(saved); err != nil || len(left) > 0 {
		t.Errorf("the failed save has left %v, %v", left, err)
	}
	for i := range files {
		if err := testcluster.Do(http.MethodGet, f.URL(fmt.Sprintf("/d/file-%02d", i)), "").Want(http.StatusOK); (err == nil) == (i == 5) {
			t.Errorf("file %d: %v", i, err)
		}
	}
}

// TestNotReadyWhileRedisRefusesWrites covers the filer and the gateway.
func TestNotReadyWhileRedisRefusesWrites(t *testing.T) {
	server := redistest.Start(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "TESTER")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	c := testcluster.New(t)
	c.StartMaster()
	servers := []*testcluster.Server{c.StartFiler("-redis.server=" + server.Addr()), c.StartGateway("-redis.server=" + server.Addr())}
	conn, err := redis.Dial("tcp", server.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for replicas, status := range []int{http.StatusOK, http.StatusServiceUnavailable, http.StatusOK} {
		if _, err := conn.Do("CONFIG", "SET", "min-replicas-to-write", replicas%2); err != nil {
			t.Fatal(err)
		}
		for _, s := range servers {
			testcluster.WaitFor(t, fmt.Sprint("/readyz answers ", status), func() error { return testcluster.Do(http.MethodGet, s.URL("/readyz"), "").Want(status) })
		}
	}
}
