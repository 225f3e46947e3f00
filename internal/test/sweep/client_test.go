package sweep

import (
	"bufio"
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"time"

	"weed/internal/cluster/live"
	"weed/internal/security/trust"
	s3request "weed/s3/request"
	"weed/s3/signature"
)

// A request is written to its connection byte by byte, because a client library would refuse or repair it, and follow redirects.
type request struct {
	door                 door
	caller               caller
	method, target, body string
	headers              []s3request.Field
	large                *largeBody
}

func (r *request) set(name, value string) {
	r.headers = append(r.headers, s3request.Field{Name: name, Value: value})
}

type response struct {
	status int // 0 if none has come; then body is the error
	header http.Header
	body   string
}

type connection struct {
	net.Conn
	in *bufio.Reader
}

type connectionKey struct {
	address    string
	withSecret bool
}

// port returns the door that gives its name to the port of d.
func (d door) port() door {
	switch d {
	case console:
		return master
	case iam, sts, mcAdmin:
		return gateway
	}
	return d
}

// head returns the request line and the headers, with the caller's proof.
func (s *store) head(r request) string {
	host, payload := s.words[string(r.door.port())], fmt.Sprintf("%x", sha256.Sum256([]byte(r.body)))
	framing := fmt.Sprint("Content-Length: ", len(r.body))
	if r.large != nil {
		r.set("Content-Type", r.large.contentType)
		if payload, framing = "UNSIGNED-PAYLOAD", fmt.Sprint("Content-Length: ", largeBytes); r.large.chunked {
			framing = "Transfer-Encoding: chunked"
		}
	}
	switch {
	case r.door == website:
		host = "site" // the name of a bucket
	case r.door == mcAdmin:
		r.set("User-Agent", "madmin-go")
	case r.door == gateway && strings.HasPrefix(r.body, "<"):
		sum := md5.Sum([]byte(r.body))
		r.set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	key := strings.Replace(string(r.caller), string(insider), string(admin), 1)
	switch {
	case r.caller == stranger:
	case r.door == console:
		r.set("Cookie", s.login(r.caller).cookie)
		r.set("X-Form-Token", s.login(r.caller).token)
	case r.door.port() == gateway && !takesPassword(r.target):
		h := s3request.Head{Method: r.method, Host: host, Fields: r.headers}
		h.SetTarget(r.target)
		signer := signature.Signer{Region: "us-east-1", AccessKey: key, Secret: secretKey}
		if r.door == iam || r.door == sts {
			signer.Service = string(r.door)
		}
		signer.Sign(&h, payload, time.Now()) // a request that can't be signed is sent without a signature
		r.headers = h.Fields
	default:
		r.set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(key+":"+secretKey)))
	}
	lines := []string{r.method + " " + r.target + " HTTP/1.1", "Host: " + host, framing}
	for _, f := range r.headers {
		lines = append(lines, f.Name+": "+f.Value)
	}
	return strings.Join(lines, "\r\n") + "\r\n\r\n"
}

// takesPassword reports whether a page at the S3 port wants no signature. With one, its path would name a bucket.
func takesPassword(target string) bool {
	return slices.Contains([]string{"/metrics", "/healthz", "/readyz"}, target) || strings.HasPrefix(target, "/minio/health/") ||
		strings.HasPrefix(target, live.Path)
}

func (s *store) connect(key connectionKey) (c connection, err error) {
	if c, ok := s.connections[key]; ok {
		delete(s.connections, key)
		return c, nil
	}
	if key.withSecret {
		c.Conn, err = s.trust.Dial(s.t.Context(), new(net.Dialer), key.address, trust.HTTP)
	} else {
		c.Conn, err = net.Dial("tcp", key.address)
	}
	c.in = bufio.NewReader(c.Conn)
	return c, err
}

func (s *store) send(r *request) response {
	head, key := s.head(*r), connectionKey{s.words[string(r.door.port())], r.caller == insider}
	_, isReused := s.connections[key]
	c, err := s.connect(key)
	if err != nil {
		return response{body: err.Error()}
	}
	c.SetDeadline(time.Now().Add(patience))
	io.WriteString(c, head+r.body) // a server that has stopped reading still owes a response
	if r.large != nil {
		answered, ended := make(chan struct{}), make(chan struct{})
		go func() {
			r.large.write(c, answered)
			close(ended)
		}()
		defer func() {
			close(answered)
			<-ended
		}()
	}
	got, isOpen := c.receive(r)
	if isOpen && r.large == nil {
		s.connections[key] = c
		return got
	}
	c.SetDeadline(time.Now())
	if c.Close(); got.status == 0 && isReused && !strings.Contains(got.body, "timeout") { // the server may have closed an idle connection
		return s.send(r)
	}
	return got
}

func (c connection) receive(r *request) (_ response, isOpen bool) {
	got, err := http.ReadResponse(c.in, &http.Request{Method: r.method})
	if err != nil {
		return response{body: err.Error()}, false
	}
	if got.StatusCode == http.StatusSwitchingProtocols || strings.HasPrefix(r.target, live.Path) && got.StatusCode == http.StatusOK { // they never end
		return response{status: got.StatusCode}, false
	}
	const mostBytes = 1 << 20
	body, err := io.ReadAll(io.LimitReader(got.Body, mostBytes))
	if err != nil {
		return response{body: fmt.Sprintf("%s, and then %v", got.Status, err)}, false
	}
	return response{got.StatusCode, got.Header, string(body)}, !got.Close && len(body) < mostBytes
}

var filling = bytes.Repeat([]byte("a"), 256<<10)

// write sends the body until the connection is closed. Most servers refuse it at its first bytes. A short wait for that
// response only saves work.
func (b *largeBody) write(c io.Writer, answered <-chan struct{}) {
	w := c
	if b.chunked {
		w = httputil.NewChunkedWriter(c)
	}
	io.WriteString(w, b.begin)
	select {
	case <-answered:
		return
	case <-time.After(20 * time.Millisecond):
	}
	for left := largeBytes - len(b.begin) - len(b.end); left > 0; left -= len(filling) {
		if _, err := w.Write(filling[:min(left, len(filling))]); err != nil {
			return
		}
	}
	if io.WriteString(w, b.end); b.chunked {
		io.WriteString(c, "0\r\n\r\n")
	}
}
