package filer

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"weed/filer/store"
)

// rawClient speaks to a filer without a library between.
type rawClient struct {
	t *testing.T
	*net.TCPConn
	in *bufio.Reader
}

func (x *fixture) dial() *rawClient {
	x.t.Helper()
	c, err := net.Dial("tcp", strings.TrimPrefix(x.url, "http://"))
	if err != nil {
		x.t.Fatal(err)
	}
	x.t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	return &rawClient{x.t, c.(*net.TCPConn), bufio.NewReader(c)}
}

// ask sends a request, and returns the answer.
func (c *rawClient) ask(request string) reply {
	c.t.Helper()
	if _, err := io.WriteString(c, request); err != nil {
		c.t.Fatal(err)
	}
	method, _, _ := strings.Cut(request, " ")
	r, err := http.ReadResponse(c.in, &http.Request{Method: method})
	if err != nil {
		c.t.Fatalf("%.60q: %v", request, err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	return reply{r.StatusCode, r.Header, string(text), err}
}

// TestHalfClosed: a client that has said all it wants to say gets all of a large file, copied or relayed.
func TestHalfClosed(t *testing.T) {
	x := start(t)
	content := random(24 << 20)
	x.want(201, "PUT", "/film", content)
	for _, size := range []int{100_000, len(content)} {
		c := x.dial()
		_, _ = fmt.Fprintf(c, "GET /film HTTP/1.1\r\nHost: a\r\nRange: bytes=0-%d\r\n\r\n", size-1)
		if err := c.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(c.in); err != nil || !strings.HasSuffix(string(got), content[:size]) {
			t.Errorf("%d bytes instead of %d, %v", len(got), size, err)
		}
	}
}

// TestRefusedBeforeTheBody: a client that asks whether its body may come is told so, or gets its answer without sending it.
func TestRefusedBeforeTheBody(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/there", "old")
	put := func(path, fields string) string {
		return "PUT " + path + " HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 3\r\n" + fields + "\r\n"
	}
	for request, status := range map[string]int{
		put("/there", "If-None-Match: *\r\n"):   412,
		put("/", ""):                            400,
		put("/new?ttl=zz", ""):                  400,
		put("/new", "Content-Encoding: br\r\n"): 415,
	} {
		if got := x.dial().ask(request); got.status != status {
			t.Errorf("%.40q: %d %s, want %d", request, got.status, got.body, status)
		}
	}
	_, kind := form("f", "")
	for path, fields := range map[string]string{"/new": "", "/forms/": "Content-Type: " + kind + "\r\n", "/.weed/conf": "",
		"/.tus/resumed": "Tus-Resumable: 1.0.0\r\nUpload-Length: 3\r\nContent-Type: " + tusType + "\r\n"} {
		request := put(path, fields)
		if path != "/new" {
			request = strings.Replace(request, "PUT", "POST", 1)
		}
		c := x.dial()
		_, _ = io.WriteString(c, request)
		if line, err := c.in.ReadString('\n'); err != nil || !strings.HasPrefix(line, "HTTP/1.1 100 ") {
			t.Fatalf("%s: %q, %v", path, line, err)
		}
		_, _ = c.in.ReadString('\n')
		want := 201
		if fields != "" && path == "/forms/" || path == "/.weed/conf" {
			want = 400 // these three bytes are no form, and no rules
		}
		if got := c.ask("new"); got.status != want {
			t.Errorf("%s: %d %s, want %d", path, got.status, got.body, want)
		}
	}
	c := x.dial()
	_, _ = io.WriteString(c, put("/packed", "Content-Encoding: gzip\r\n"))
	if line, err := c.in.ReadString('\n'); err != nil || !strings.HasPrefix(line, "HTTP/1.1 100 ") {
		t.Errorf("a gzip stream: %q, %v", line, err)
	}
	for path, want := range map[string]string{"/there": "old", "/new": "new", "/resumed": "new"} {
		if got := x.want(200, "GET", path, ""); got.body != want {
			t.Errorf("%s is %q", path, got.body)
		}
	}
	if list, err := x.store.List(t.Context(), uploadsDir, store.ListOptions{Limit: 10}); err != nil || len(list) != 1 {
		t.Errorf("%d uploads were begun, %v", len(list), err)
	}
}

// TestOldClients: HTTP/1.0 has no chunks, and the end of a long listing is that of the connection.
func TestOldClients(t *testing.T) {
	x := start(t)
	for i := range 300 {
		x.want(201, "POST", fmt.Sprintf("/d/%03d%s/", i, strings.Repeat("x", 200)), "")
	}
	for _, accept := range []string{"*/*", "text/html"} {
		want := x.want(200, "GET", "/d/?limit=1000", "", "Accept", accept).body
		got := x.dial().ask("GET /d/?limit=1000 HTTP/1.0\r\nAccept: " + accept + "\r\n\r\n")
		if len(want) < 100_000 || got.body != want || got.err != nil {
			t.Errorf("%s: %d bytes instead of %d, %v", accept, len(got.body), len(want), got.err)
		}
	}
}
