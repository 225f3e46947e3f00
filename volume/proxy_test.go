package volume

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"weed/internal/cluster/failures"
	"weed/internal/disk/vfs"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/storage"
)

// proxyOf starts a server that fetches the blobs of volume 3 from a holder.
func proxyOf(t *testing.T, holder string, guard *httpx.Guard) *node {
	n := run(t, func(c *Config) { c.ReadProxy, c.Guard = true, guard })
	n.master.hold("3", holder)
	return n
}

// A client has 256 connections for its requests to one server.
func TestRunningDownloadsDelayNoFurtherRead(t *testing.T) {
	const manifest = "/4,01637037d6"
	half := noise(64<<10, 1)
	for name, path := range map[string]string{"proxy": fid, "chunks of a manifest": manifest} {
		t.Run(name, func(t *testing.T) {
			resumed := make(chan struct{})
			resume := sync.OnceFunc(func() { close(resumed) })
			holder := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Length", fmt.Sprint(2*len(half)))
				io.WriteString(w, half)
				<-resumed
				io.WriteString(w, half)
			}))
			defer holder.Close()
			defer resume()
			n := proxyOf(t, holder.Listener.Addr().String(), nil)
			n.create(4, "")
			n.put(manifest+"?cm=true", fmt.Sprintf(`{"size":%d,"chunks":[{"fid":%q,"offset":0,"size":%[1]d}]}`, 2*len(half), fid[1:]))
			running := make([]*http.Response, 257)
			var opening errgroup.Group
			opening.SetLimit(32)
			for i := range running {
				opening.Go(func() (err error) {
					running[i], err = n.http.Get("http://" + n.addr + path)
					return err
				})
			}
			if err := opening.Wait(); err != nil {
				t.Fatal(err)
			}
			resume()
			for i, r := range running {
				if got, err := io.ReadAll(r.Body); err != nil || string(got) != half+half {
					t.Errorf("download %d has status %d and %d bytes: %v", i, r.StatusCode, len(got), err)
				}
				r.Body.Close()
			}
		})
	}
}

func TestProxySendsEachHeaderOfTheHolderOnce(t *testing.T) {
	const site = "https://app.example.com"
	origins, err := httpx.ParseOrigins(site)
	if err != nil {
		t.Fatal(err)
	}
	holder := start(t, func(c *Config) { c.Guard = &httpx.Guard{Origins: origins} })
	holder.put(fid, strings.Repeat("some text ", 1000), "Content-Type", "text/plain", "Seaweed-Owner", "me")
	for _, guard := range []*httpx.Guard{nil, {Origins: origins}} {
		n := proxyOf(t, holder.addr, guard)
		for _, method := range []string{"GET", "HEAD"} {
			for _, header := range [][]string{{}, {"Accept-Encoding", "gzip"}, {"Range", "bytes=5-9"}, {"Range", "bytes=99999-"}, {"If-None-Match", "*"}} {
				headers := func(of *node) string {
					a := of.do(method, fid, "", append(header, "Origin", site)...)
					a.Header.Del("Date")
					a.Header.Del("X-Request-Id") // only a slow response has it
					return fmt.Sprint(a.StatusCode, a.Header)
				}
				if got, want := headers(n), headers(holder); got != want {
					t.Errorf("%s %v:\n got %s\nwant %s", method, header, got, want)
				}
			}
		}
	}
}

func TestFailedReadsOfAProxyAreReported(t *testing.T) {
	holder := start(t, nil)
	holder.put(fid, "text")
	holder.put("/3,02637037d6?cm=true", `{"size":1,"chunks":[{"fid":"3,77637037d6","offset":0,"size":1}]}`)
	dying := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		io.WriteString(w, "the beginning")
	}))
	defer dying.Close()
	tally := new(failures.Tally)
	n := proxyOf(t, holder.addr, &httpx.Guard{Failures: tally})
	n.master.hold("5", dying.Listener.Addr().String())
	reports := func(after string, want bool) {
		t.Helper()
		if all := tally.Recent(); slices.ContainsFunc(all, func(f wire.Failure) bool { return f.Ongoing }) != want {
			t.Errorf("after %s the failures are %+v", after, all)
		}
	}
	n.get("/3,03637037d6").want(404)
	n.get("/3,02637037d6").says("a chunk of this file")
	reports("the mistakes of clients", false)
	if _, err := n.try("GET", "/5,01637037d6", nil); err == nil {
		t.Error("a part of a blob passes for the whole")
	}
	reports("an interrupted download", true)
	n.get(fid).want(200)
	reports("a success", false)
	holder.stop()
	n.get(fid).want(503)
	reports("a refused read", true)
}

// A response that the client keeps in memory may have 64 MiB.
func TestAnotherCopyServesALargeDamagedBlob(t *testing.T) {
	const size = 64<<20 + 1
	disk := vfs.NewMem()
	p := pairUpWith(t, "", func(i int, c *Config) {
		c.FileSizeLimitBytes, c.UploadBudgetBytes = 2*size, 2*size
		if i == 1 {
			c.FS, c.Dirs = disk, []storage.Directory{{Path: "/data", MaxVolumes: 7}}
		}
	})
	stored := strings.Repeat(deflate(strings.Repeat("a", 1<<20)), size>>20) + deflate("a")
	p.nodes[0].put(fid, stored, "Content-Encoding", "gzip")
	p.nodes[1].get(fid, "If-None-Match", "*").want(304)
	log, err := os.ReadFile(p.dat(0))
	if err != nil {
		t.Fatal(err)
	}
	if err := disk.Corrupt("/data/3.dat", int64(bytes.Index(log, []byte(stored))+100), 1); err != nil {
		t.Fatal(err)
	}
	disk.SetFault(func(op vfs.Op) error {
		if op.Is("3.dat", vfs.OpWrite) {
			return syscall.EIO
		}
		return nil
	})
	defer disk.SetFault(nil)
	r, err := p.nodes[1].http.Get("http://" + p.nodes[1].addr + fid)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if n, err := io.Copy(io.Discard, r.Body); r.StatusCode != 200 || n != size || err != nil {
		t.Errorf("status %d with %d bytes, %v", r.StatusCode, n, err)
	}
}
