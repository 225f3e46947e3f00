package s3

import (
	"bufio"
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // S3's ETags
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/filer/codec"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/blob"
	"weed/internal/bucket/sse"
	"weed/internal/http/httpx"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/signature"
)

// minPartBytes is the least size of every part but the last.
const minPartBytes = 5 << 20

// blobs keeps contents in memory.
type blobs struct {
	mu      sync.Mutex
	data    map[blob.FileID][]byte
	opening func(ctx context.Context) error // see before
	begun   chan struct{}                   // see nextUpload
	breaks  error                           // if set, a content ends with it after one byte
}

func (b *blobs) Upload(_ context.Context, _, _ string, r io.Reader, _ int64) (*objects.Upload, error) {
	b.mu.Lock()
	if b.begun != nil {
		close(b.begun)
		b.begun = nil
	}
	b.mu.Unlock()
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	fid := blob.FileID{Volume: 1, Key: blob.Key(len(b.data) + 1), Cookie: 1}
	b.data[fid] = data
	return &objects.Upload{Chunks: []codec.Chunk{{FID: fid, Size: int64(len(data))}}, MD5: md5.Sum(data), //nolint:gosec // see the import
		Size: int64(len(data)), Settle: func(error) {}}, nil
}

func (b *blobs) Open(ctx context.Context, chunks []codec.Chunk, start, length int64) (io.ReadCloser, error) {
	b.mu.Lock()
	opening := b.opening
	b.mu.Unlock()
	if opening != nil {
		if err := opening(ctx); err != nil {
			return nil, err
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	var all []byte
	for _, c := range chunks {
		all = append(all, b.data[c.FID]...)
	}
	if b.breaks != nil {
		return io.NopCloser(io.MultiReader(bytes.NewReader(all[:1]), iotest.ErrReader(b.breaks))), nil
	}
	return io.NopCloser(bytes.NewReader(all[start : start+length])), nil
}

// before has f called before every Open, whose error is that of the Open; nil for nothing.
func (b *blobs) before(f func(ctx context.Context) error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.opening = f
}

// nextUpload returns a channel that is closed when the next upload begins to read its content.
func (b *blobs) nextUpload() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.begun = make(chan struct{})
	return b.begun
}

func (b *blobs) Collect(bool) {}

func (b *blobs) Show(context.Context) error { return nil }

// identities of every gateway that start starts, besides the root key.
const identities = `{"identities": [
	{"name": "reader", "credentials": [{"accessKey": "READER", "secretKey": "reader's"}], "actions": ["Read:bkt", "List:bkt"]},
	{"name": "writer", "credentials": [{"accessKey": "WRITER", "secretKey": "writer's"}], "actions": ["Write:bkt/own/*"]},
	{"name": "al", "credentials": [{"accessKey": "AL", "secretKey": "al's"}], "actions": ["Read:bkt/home/al/*", "List:bkt/home/al/*", "Write:bkt/home/al/*", "Read:bkt/shared/*"]},
	{"name": "anonymous", "actions": ["Read:open", "Write:open"]}]}`

var (
	rootKey = signature.Signer{AccessKey: "ROOT", Secret: "root's", Region: "us-east-1"}
	reader  = signature.Signer{AccessKey: "READER", Secret: "reader's", Region: "eu-central-1"}
	writer  = signature.Signer{AccessKey: "WRITER", Secret: "writer's", Region: "x"}
	al      = signature.Signer{AccessKey: "AL", Secret: "al's", Region: "x"}
	nobody  = signature.Signer{}
)

// gateway is a gateway on a store in memory, with a bucket "bkt".
type gateway struct {
	t       *testing.T
	server  *Server
	buckets *objects.Buckets
	blobs   *blobs
	ring    *sse.Ring
	store   *memory.Store
	host    string
	client  http.Transport // which leaves contents as they come

	mu  sync.Mutex
	now time.Time
}

func start(t *testing.T, cfg Config) *gateway {
	t.Helper()
	return startWith(t, cfg, func(*Server) {})
}

// startWith is start that changes the server before it runs.
func startWith(t *testing.T, cfg Config, prepare func(*Server)) *gateway {
	t.Helper()
	g := &gateway{t: t, now: time.Now(), store: memory.New(store.Options{FIDs: objects.FIDs, Size: objects.SizeOf, IsMarker: objects.IsMarker})}
	g.blobs = &blobs{data: map[blob.FileID][]byte{}}
	g.ring = g.newRing()
	buckets, err := objects.Open(g.store, g.blobs, g.time)
	if err != nil {
		t.Fatal(err)
	}
	g.buckets = buckets.WithKeys(g.ring)
	keys, err := access.ReadIdentities(strings.NewReader(identities))
	if err != nil {
		t.Fatal(err)
	}
	if err := keys.AddAdmin(rootKey.AccessKey, rootKey.Secret); err != nil {
		t.Fatal(err)
	}
	ln, err := httpx.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g.host = ln.Addr().String()
	if g.server, err = New(cfg, Deps{Buckets: g.buckets, Keys: keys, Listener: ln, Now: g.time, Registry: prometheus.NewRegistry()}); err != nil {
		t.Fatal(err)
	}
	prepare(g.server)
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- g.server.Run(ctx) }()
	g.client.DisableCompression = true
	t.Cleanup(func() {
		g.client.CloseIdleConnections()
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	g.as(rootKey, "PUT", "/bkt", "").want(200, "")
	return g
}

func (g *gateway) time() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.now
}

// answer is one, with what was asked for.
type answer struct {
	t      *testing.T
	asked  string
	status int
	header http.Header
	body   string
}

// want fails the test unless the status is right and the body has a text in it.
func (a *answer) want(status int, text string) *answer {
	a.t.Helper()
	if a.status != status || !strings.Contains(a.body, text) {
		a.t.Errorf("%s: %d %.600s, want %d with %q", a.asked, a.status, a.body, status, text)
	}
	return a
}

// as sends a request that is signed by somebody; target is as it goes out. Fields are "name: value".
func (g *gateway) as(who signature.Signer, method, target, body string, fields ...string) *answer {
	g.t.Helper()
	return g.send(g.sign(who, method, target, body, fields...), body)
}

// sign makes the head of such a request.
func (g *gateway) sign(who signature.Signer, method, target, body string, fields ...string) *request.Head {
	g.t.Helper()
	h := request.Head{Method: method, Host: g.host}
	h.SetTarget(target)
	for _, f := range fields {
		name, value, _ := strings.Cut(f, ": ")
		h.Fields = append(h.Fields, request.Field{Name: name, Value: value})
	}
	if who != nobody {
		sum := sha256.Sum256([]byte(body))
		if _, err := who.Sign(&h, hex.EncodeToString(sum[:]), g.time()); err != nil {
			g.t.Fatal(err)
		}
	}
	return &h
}

// send sends a request as it is.
func (g *gateway) send(h *request.Head, body string) *answer {
	g.t.Helper()
	resp := g.open(h, body)
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		g.t.Errorf("%s %s: %v", h.Method, h.Path, err)
	}
	_ = resp.Body.Close()
	return &answer{t: g.t, asked: fmt.Sprintf("%s %s?%s", h.Method, h.Path, h.Query), status: resp.StatusCode, header: resp.Header, body: string(text)}
}

// open sends a request, and returns when the answer begins.
func (g *gateway) open(h *request.Head, body string) *http.Response {
	g.t.Helper()
	path, err := url.PathUnescape(h.Path)
	if err != nil {
		g.t.Fatal(err)
	}
	r := &http.Request{Method: h.Method, Host: h.Host, URL: &url.URL{Scheme: "http", Host: g.host, Path: path, RawPath: h.Path, RawQuery: h.Query},
		Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body)), ContentLength: int64(len(body))}
	if body == "" { // Go's client would take the length for unknown
		r.Body = http.NoBody
	}
	for _, f := range h.Fields {
		r.Header.Add(f.Name, f.Value)
	}
	resp, err := g.client.RoundTrip(r)
	if err != nil {
		g.t.Fatalf("%s %s: %v", h.Method, h.Path, err)
	}
	return resp
}

// holds fails the test unless an object is there with that content, or is not there for "".
func (g *gateway) holds(target, content string) {
	g.t.Helper()
	if content == "" {
		g.as(rootKey, "GET", target, "").want(404, "NoSuchKey")
	} else if a := g.as(rootKey, "GET", target, ""); a.status != 200 || a.body != content {
		g.t.Errorf("%s holds %.200q (%d), want %.200q", target, a.body, a.status, content)
	}
}

// has fails the test unless the response has these headers, each as "name: value". An empty value is an absent header.
func (a *answer) has(fields ...string) *answer {
	a.t.Helper()
	for _, f := range fields {
		name, want, _ := strings.Cut(f, ": ")
		if got := a.header.Get(name); got != want {
			a.t.Errorf("%s: %s is %q, want %q", a.asked, name, got, want)
		}
	}
	return a
}

// dial sends a head byte for byte, which Go's client does not. The caller sends the body, and reads with next.
func (g *gateway) dial(h *request.Head) (conn net.Conn, next func() *answer) {
	g.t.Helper()
	conn, err := net.Dial("tcp", g.host)
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	head := h.Method + " " + strings.TrimSuffix(h.Path+"?"+h.Query, "?") + " HTTP/1.1\r\nHost: " + h.Host + "\r\n"
	for _, f := range h.Fields {
		head += f.Name + ": " + f.Value + "\r\n"
	}
	fmt.Fprint(conn, head+"\r\n")
	in := bufio.NewReader(conn)
	return conn, func() *answer {
		g.t.Helper()
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			g.t.Fatalf("%s: %v", head, err)
		}
		text, _ := io.ReadAll(resp.Body)
		return &answer{t: g.t, asked: head, status: resp.StatusCode, header: resp.Header, body: string(text)}
	}
}

// with returns the head with more fields, which no signature covers.
func with(h *request.Head, fields ...string) *request.Head {
	more := *h
	more.Fields = slices.Clone(h.Fields)
	for _, f := range fields {
		name, value, _ := strings.Cut(f, ": ")
		more.Fields = append(more.Fields, request.Field{Name: name, Value: value})
	}
	return &more
}

// link returns a presigned request of the root key.
func (g *gateway) link(method, target string) *request.Head {
	g.t.Helper()
	h := g.sign(nobody, method, target, "")
	if err := rootKey.Presign(h, time.Hour, g.time()); err != nil {
		g.t.Fatal(err)
	}
	return h
}

// setPolicy gives "bkt" a policy for everybody. Each statement is its effect, action, resource and what follows, with spaces between.
func (g *gateway) setPolicy(statements ...string) {
	g.t.Helper()
	for i, s := range statements {
		p := strings.SplitN(s+" ", " ", 4)
		statements[i] = fmt.Sprintf(`{"Effect": %q, "Principal": "*", "Action": %q, "Resource": "arn:aws:s3:::%s"%s}`, p[0], p[1], p[2], p[3])
	}
	g.as(rootKey, "PUT", "/bkt?policy", `{"Statement": [`+strings.Join(statements, ",")+`]}`).want(204, "")
}
