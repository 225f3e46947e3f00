package filer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/filer/internal/chunks"
	"weed/filer/internal/fakecluster"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/httpx"
)

// TestVolumesThatRefuse: a chunk that one volume does not take goes to another one.
func TestVolumesThatRefuse(t *testing.T) {
	x := start(t)
	content := random(3<<20 + 1)
	bad := x.cluster.Servers[0]
	bad.Mu.Lock()
	bad.Refuse = true
	bad.Mu.Unlock()
	for i := range 4 {
		x.want(201, "PUT", fmt.Sprintf("/small%d", i), "x")
	}
	x.want(201, "PUT", "/large", content)
	if got := x.want(200, "GET", "/large", ""); got.body != content {
		t.Error("a file on the volumes that are left comes back changed")
	}
	x.settled(8)
	x.cluster.Each(func(v *fakecluster.VolumeServer) { v.Refuse = true })
	if got := x.want(503, "PUT", "/none", content); got.header.Get("Retry-After") == "" {
		t.Error("503 without Retry-After")
	}
	x.cluster.Each(func(v *fakecluster.VolumeServer) { v.Refuse = false })
	x.want(404, "GET", "/none", "")
	x.want(201, "PUT", "/none", content)
	x.settled(12)
}

// TestStoreThatIsAway: nothing is half written, and all works again by itself.
func TestStoreThatIsAway(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/a", "before")
	x.store.Fail(store.ErrUnavailable)
	for _, c := range [][2]string{{"GET", "/a"}, {"PUT", "/a"}, {"DELETE", "/a"}, {"GET", "/"}, {"GET", "/readyz"},
		{"POST", "/b?mv.from=/a"}, {"GET", "/.weed/entries"}, {"GET", "/.weed/conf"}} {
		if got := x.want(503, c[0], c[1], ""); got.header.Get("Retry-After") == "" {
			t.Errorf("%s %s: no Retry-After", c[0], c[1])
		}
	}
	x.store.Fail(nil)
	if got := x.want(200, "GET", "/a", ""); got.body != "before" {
		t.Errorf("a store that came back has %q", got.body)
	}
	x.want(201, "PUT", "/a", "after")
	x.settled(1)
}

// TestCrash: the next life of a filer that died between chunk and entry deletes the chunk.
func TestCrash(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/kept", "x")
	in, err := x.parts.Chunks.Write(context.Background(), strings.NewReader(random(3<<20)), -1, chunks.Placement{}, 1<<20, "")
	if err != nil {
		t.Fatal(err)
	}
	if n := len(x.cluster.Blobs()); n != 4 {
		t.Fatalf("%d blobs before the crash", n)
	}
	// What the dead one still holds is lost to it as soon as the next one begins.
	y := startOn(t, x.cluster, x.store)
	y.settled(1)
	_, err = x.parts.Files.Keep(context.Background(), &tree.Write{Path: "/late"}, "", &in, nil, 0)
	if !errors.Is(err, store.ErrClaimLost) {
		t.Errorf("an entry with chunks that are being deleted: %v", err)
	}
	y.want(404, "GET", "/late", "")
	y.want(200, "GET", "/kept", "")
	waitFor(t, "only the claims of the living are left", func() error {
		list, err := x.store.Claims(context.Background())
		for _, c := range list {
			if c.Owner != x.parts.Chunks.Stats().Owner && c.Owner != y.parts.Chunks.Stats().Owner {
				err = errors.Join(err, fmt.Errorf("claim of %s", c.Owner))
			}
		}
		return err
	})
}

// TestStopReleasesClaims: a filer that ends in order leaves no claim behind.
func TestStopReleasesClaims(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/a", "x")
	x.want(201, "PUT", "/b", random(2<<20))
	if err := x.stop(); err != nil {
		t.Fatal(err)
	}
	if list, err := x.store.Claims(context.Background()); err != nil || len(list) != 0 {
		t.Errorf("%d claims are left, %v", len(list), err)
	}
}

// TestClaimsExpire: a filer on a shared store releases claims of those that are gone, when their time is over.
func TestClaimsExpire(t *testing.T) {
	s, c := newStore(t), fakecluster.New(t, 1)
	for i, until := range []time.Duration{-time.Second, time.Hour} {
		err := s.AddClaim(context.Background(), store.Claim{ID: fmt.Sprint(i), Owner: "gone", FID: "1,0100000001", Count: 3, Until: time.Now().Add(until)})
		if err != nil {
			t.Fatal(err)
		}
	}
	startOn(t, c, s, func(c *Config) { c.Alone = false })
	waitFor(t, "the claim that has expired is released", func() error {
		list, _ := s.Claims(context.Background())
		if len(list) != 1 || list[0].ID != "1" {
			return fmt.Errorf("%v", list)
		}
		return nil
	})
}

// TestDeletesAreRepeated: chunks are deleted as soon as their servers take that.
func TestDeletesAreRepeated(t *testing.T) {
	x := start(t)
	for i := range 10 {
		x.want(201, "PUT", fmt.Sprintf("/d/%d", i), "x")
	}
	x.cluster.Each(func(v *fakecluster.VolumeServer) { v.Deaf = true })
	x.want(202, "DELETE", "/d?recursive=true", "")
	waitFor(t, "a try has failed", func() error {
		if x.parts.Chunks.Stats().Failed == 0 {
			return errors.New("none has")
		}
		return nil
	})
	if n := len(x.cluster.Blobs()); n != 10 {
		t.Errorf("%d blobs are left", n)
	}
	x.cluster.Each(func(v *fakecluster.VolumeServer) { v.Deaf = false })
	x.settled(0)
}

// TestReadersKeepChunks: a file that is replaced while it is read is read to its end, as a whole or in several ranges.
func TestReadersKeepChunks(t *testing.T) {
	content := random(24 << 20)
	for _, ranges := range []string{"", "bytes=0-12000000,12000001-"} {
		x := start(t)
		x.want(201, "PUT", "/f", content)
		request, _ := http.NewRequest("GET", x.url+"/f", nil)
		request.Header.Set("Range", ranges)
		resp, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		head := make([]byte, 1000)
		if _, err := io.ReadFull(resp.Body, head); err != nil {
			t.Fatal(err)
		}
		x.want(201, "PUT", "/f", "new")
		x.want(201, "PUT", "/g", "other")
		x.want(202, "DELETE", "/g", "")
		waitFor(t, "what nobody reads is deleted", fakecluster.WantBlobs(x.cluster, 25))
		rest, err := io.ReadAll(resp.Body)
		all := string(head) + string(rest)
		if err != nil || ranges == "" && all != content || !strings.Contains(all, content[:12000001]) || !strings.Contains(all, content[12000001:]) {
			t.Fatalf("a file that was replaced in the middle of a read of %q: %d bytes, %v", ranges, len(all), err)
		}
		x.settled(1)
	}
}

// TestRaces lets two filers on one store change the same paths: no acknowledged state is odd, no chunk is left.
func TestRaces(t *testing.T) {
	x := start(t, func(c *Config) { c.Alone = false })
	y := startOn(t, x.cluster, x.store, func(c *Config) { c.Alone = false })
	var group sync.WaitGroup
	for i, at := range []*fixture{x, y, x, y} {
		group.Go(func() {
			for k := range 30 {
				path := fmt.Sprintf("/r/%d/f", k%3)
				for _, r := range []reply{
					at.do("PUT", path, strings.NewReader(fmt.Sprintf("%d-%d", i, k))),
					at.do("POST", fmt.Sprintf("/r/m%d?mv.from=%s", k%2, path), nil),
					at.do("DELETE", fmt.Sprintf("/r/%d?recursive=true", (k+1)%3), nil),
					at.do("PUT", "/r/log?op=append", strings.NewReader("x")),
				} {
					if r.err != nil || r.status >= 500 {
						t.Errorf("%d, %s, %v", r.status, r.body, r.err)
					}
				}
			}
		})
	}
	group.Wait()
	if got := x.want(200, "GET", "/r/log", ""); len(got.body) != 120 {
		t.Errorf("120 appends made %d bytes", len(got.body))
	}
	var winners int
	var mu sync.Mutex
	for _, at := range []*fixture{x, y, x, y, x, y} {
		group.Go(func() {
			if at.do("PUT", "/once", strings.NewReader("x"), "If-None-Match", "*").status == 201 {
				mu.Lock()
				winners++
				mu.Unlock()
			}
		})
	}
	group.Wait()
	if winners != 1 {
		t.Errorf("%d created one file", winners)
	}
	chunks := 0
	err := x.parts.Files.Walk(context.Background(), "/", func(_ store.Path, e *tree.Entry) error {
		chunks += len(e.Chunks)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	x.settled(chunks)
}

// TestRawHTTP: errors of HTTP itself look like all others, and clients that stand still are let go.
func TestRawHTTP(t *testing.T) {
	x := start(t, func(c *Config) { c.IdleTimeout = 300 * time.Millisecond })
	for request, want := range map[string]string{
		"GARBAGE\r\n\r\n": "HTTP/1.1 400 ",
		"GET / HTTP/1.1\r\nHost: a\r\nX: y\x00\r\n\r\n":                "HTTP/1.1 400 ",
		"GET / HTTP/1.1\r\n\r\n":                                       "HTTP/1.1 400 ",
		"OPTIONS * HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n":   "HTTP/1.1 204 ",
		"PUT /x HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\nabc": "HTTP/1.1 400 ",
		"GET /x HTTP/1.1\r\nHost: a":                                   "",
	} {
		c, err := net.Dial("tcp", strings.TrimPrefix(x.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		_ = c.SetDeadline(time.Now().Add(20 * time.Second))
		_, _ = io.WriteString(c, request)
		got, err := io.ReadAll(c)
		if err != nil || !strings.HasPrefix(string(got), want) || strings.HasPrefix(want, "HTTP/1.1 4") && !strings.Contains(string(got), `{"error":"`) {
			t.Errorf("%q: %q, %v", request, got, err)
		}
		_ = c.Close()
	}
	x.settled(0)
}

// TestFramedTwice: what says in two ways where its body ends is refused, and nothing behind it is taken for a request.
func TestFramedTwice(t *testing.T) {
	x := start(t)
	const (
		length  = "Content-Length: 5\r\n"
		chunked = "Transfer-Encoding: chunked\r\n"
		inBody  = "POST /d HTTP/1.1\r\n\r\nContent-Length: 5\r\n"
	)
	put := func(path, fields, body string) string {
		return "PUT " + path + " HTTP/1.1\r\nHost: a\r\n" + fields + "\r\n" + body
	}
	chunks := func(text string) string { return fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(text), text) }
	for name, test := range map[string]struct {
		sent string
		want []int
	}{
		"length first":             {put("/a", length+chunked, chunks("hello")) + put("/smuggled", length, "hello"), []int{400}},
		"coding first":             {put("/a", chunked+"X: y\r\ncontent-LENGTH:5\r\n", chunks("hello")), []int{400}},
		"behind others":            {put("/b", length, "hello") + put("/c", chunked, chunks("x")) + put("/a", chunked+length, chunks("hello")), []int{201, 201, 400}},
		"behind a large body":      {put("/b", chunked, chunks(strings.Repeat("x", 100_000))) + put("/a", length+chunked, chunks("")), []int{201, 400}},
		"a long head":              {put("/a", length+"X: "+strings.Repeat("y", 50_000)+"\r\n"+chunked, chunks("")), []int{400}},
		"one way each, and a text": {put("/d", chunked, chunks(length+inBody)) + put("/d", length, "hello") + put("/d", chunked+"Connection: close\r\n", chunks("x")), []int{201, 201, 201}},
	} {
		c, err := net.Dial("tcp", strings.TrimPrefix(x.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		_ = c.SetDeadline(time.Now().Add(20 * time.Second))
		go func() { _, _ = io.WriteString(c, test.sent) }()
		var got []int
		for br := bufio.NewReader(c); ; {
			a, err := http.ReadResponse(br, nil)
			if err != nil {
				break
			}
			_, _ = io.Copy(io.Discard, a.Body)
			got = append(got, a.StatusCode)
		}
		_ = c.Close()
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
	x.want(404, "GET", "/a", "")
	x.want(404, "GET", "/smuggled", "")
}

// TestPausedReader: who reads nothing for a while gets everything, copied or relayed.
func TestPausedReader(t *testing.T) {
	const idle = 300 * time.Millisecond
	x := start(t, func(c *Config) { c.IdleTimeout = idle })
	content := random(24 << 20)
	x.want(201, "PUT", "/film", content)
	c, err := net.Dial("tcp", strings.TrimPrefix(x.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = io.WriteString(c, "GET /film HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	<-time.After(3 * idle)
	if got, err := io.ReadAll(c); err != nil || !strings.HasSuffix(string(got), content) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

func TestGuard(t *testing.T) {
	guard, err := httpx.ParseGuard("10.0.0.0/8")
	if err != nil {
		t.Fatal(err)
	}
	x := start(t, func(c *Config) { c.Guard = guard })
	x.want(403, "PUT", "/a", "x")
	x.want(403, "DELETE", "/a", "")
	x.want(403, "POST", "/.weed/conf", "{}")
	x.want(404, "GET", "/a", "")
	x.want(404, "GET", "/admin/a", "") // a name like any other
	x.want(200, "GET", "/", "")
}

// TestOrigins: pages of other sites change nothing, and those of allowed sites may read.
func TestOrigins(t *testing.T) {
	origins, err := httpx.ParseOrigins("https://app.example.com")
	if err != nil {
		t.Fatal(err)
	}
	x := start(t, func(c *Config) { c.Guard = &httpx.Guard{Origins: origins} })
	x.want(403, "POST", "/a", "x", "Origin", "https://evil.example")
	x.want(403, "DELETE", "/", "", "Sec-Fetch-Site", "cross-site")
	x.want(404, "GET", "/a", "", "Sec-Fetch-Site", "cross-site")
	x.want(201, "PUT", "/a", "x", "Origin", "https://app.example.com")
	asked := x.want(204, "OPTIONS", "/a", "", "Origin", "https://app.example.com", "Access-Control-Request-Method", "DELETE")
	got := x.want(200, "GET", "/", "", "Origin", "https://app.example.com")
	if asked.header.Get("Access-Control-Allow-Methods") != "DELETE" || got.header.Get("Access-Control-Allow-Origin") != "https://app.example.com" ||
		strings.Join(got.header.Values("Vary"), ",") != "Accept,Origin" {
		t.Errorf("%v, %v", asked.header, got.header)
	}
}

// While others hold most of the memory, an upload uses its own buffer again, and does not read ahead into small ones.
func TestChunksStayLargeInACrowd(t *testing.T) {
	x := start(t, func(c *Config) { c.ChunkBytes, c.BufferBytes = 1<<20, 6<<20 })
	defer x.filer.backend.buffers.Put(x.filer.backend.buffers.Try(7 << 19))
	x.want(201, "PUT", "/large", random(6<<20))
	x.settled(6)
}

// TestMemory: many uploads share the budget, those that find little room make smaller chunks.
func TestMemory(t *testing.T) {
	x := start(t, func(c *Config) { c.BufferBytes = 3 << 20 })
	content := random(2 << 20)
	var group sync.WaitGroup
	for i := range 12 {
		group.Go(func() {
			if r := x.do("PUT", fmt.Sprintf("/m/%d", i), strings.NewReader(content)); r.status != 201 {
				t.Errorf("%d %s %v", r.status, r.body, r.err)
			}
		})
	}
	group.Wait()
	for i := range 12 {
		if got := x.want(200, "GET", fmt.Sprintf("/m/%d", i), ""); got.body != content {
			t.Errorf("file %d comes back changed", i)
		}
	}
	if !x.filer.backend.buffers.Idle() {
		t.Error("buffers were not given back")
	}
}
