//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/freeport"
	"weed/internal/test/testcluster"
)

// TestIPv6 takes files through a store whose servers are all on ::1, which their -ip has with brackets and without, and
// moves a copy there. Each address that a server tells is one that tools and curl can use as it is.
func TestIPv6(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	place := func() testcluster.Place { return testcluster.Place{Addr: freeport.Addr6(t)} }
	masters := []testcluster.Place{place(), place(), place()}
	peers := strings.Join([]string{masters[0].Addr, masters[1].Addr, masters[2].Addr}, ",")
	for i, at := range masters {
		c.StartMasterAt(at, "-peers="+peers, "-defaultReplication=001", []string{"-ip=::1", "-ip=[::1]", "-ip=0:0:0:0:0:0:0:1"}[i])
	}
	leader := c.WaitLeader(c.Masters...)
	c.StartVolumeAt(place(), "-ip=[::1]")
	c.StartVolumeAt(place())
	c.WaitWritable()

	follower := c.Others(leader)[0]
	a := submit(t, follower.URL("/submit"), "hello.txt", hello)
	fid, url := a.Field(t, "fid"), "http://"+a.Field(t, "fileUrl")
	if a.Status != http.StatusCreated || !strings.HasPrefix(url, "http://[::1]:") {
		t.Fatalf("submit: %v", a.Err())
	}
	expect(t, http.StatusOK, hello, http.MethodGet, url, "")
	if a := follow(t, follower.URL("/"+fid)); string(a.Body) != hello {
		t.Errorf("through a master: %v", a.Err())
	}

	to, from := c.StartVolumeAt(place()), c.Volumes[0]
	volume, _, _ := strings.Cut(fid, ",")
	shell := func(commands string) string { return must(t, "shell", "-master="+peers, "-c", commands) }
	testcluster.WaitFor(t, "the third server has joined", func() error {
		if list := shell("server.list"); !strings.Contains(list, to.Addr) {
			return fmt.Errorf("%s", list)
		}
		return nil
	})
	shell("volume.move -volume=" + volume + " -from=" + from.Addr + " -to=" + to.Addr)
	expect(t, http.StatusOK, hello, http.MethodGet, to.URL("/"+fid), "")
	if a := follow(t, from.URL("/"+fid)); string(a.Body) != hello {
		t.Errorf("from where the copy was: %v", a.Err())
	}

	f := c.StartFilerAt(place(), "-ip=[::1]")
	name := filepath.Join(t.TempDir(), "a.txt")
	if err := os.WriteFile(name, []byte("a"), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, "filer.copy", name, f.URL("/dir/"))
	must(t, "shell", "-master="+peers, "-filer="+f.Addr, "-c", "fs.cat /dir/a.txt")
	must(t, "upload", "-server="+peers, name)
	must(t, "benchmark", "-server="+peers, "-n=20")
	must(t, "download", "-server="+peers, "-dir="+t.TempDir(), fid)
	must(t, "backup", "-server="+peers, "-dir="+t.TempDir(), "-volumeId="+volume)

	expect(t, http.StatusAccepted, `{"size":15}`, http.MethodDelete, to.URL("/"+fid), "")
	for _, v := range c.Volumes[1:] {
		expect(t, http.StatusNotFound, "*", http.MethodGet, v.URL("/"+fid), "")
	}
}
