package s3

import (
	"bufio"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestSlowCopies: the answer to a copy begins before its end, and ends with the outcome.
func TestSlowCopies(t *testing.T) {
	g := start(t, Config{SlowAfter: time.Millisecond})
	g.as(rootKey, "PUT", "/bkt/k", "content").want(200, "")
	id := g.begin("/bkt/parts")
	for _, c := range []struct {
		target  string
		outcome error  // of reading the source
		last    string // element of the answer
		text    string // in it
	}{
		{"/bkt/copy", nil, "CopyObjectResult", "9a0364b9e99bb480dd25e1f0284c8555"},
		{"/bkt/parts?partNumber=1&uploadId=" + id, nil, "CopyPartResult", "9a0364b9e99bb480dd25e1f0284c8555"},
		{"/bkt/none", errors.New("broken"), "Error", "<Code>InternalError</Code>"},
	} {
		release := make(chan error)
		g.blobs.before(func(context.Context) error { return <-release })
		resp := g.open(g.sign(rootKey, "PUT", c.target, "", "x-amz-copy-source: bkt/k"), "")
		body := bufio.NewReader(resp.Body)
		head, err := body.ReadString('\n')
		blank, err2 := body.ReadByte()
		if resp.StatusCode != 200 || head != xml.Header || blank != ' ' || err != nil || err2 != nil {
			t.Errorf("%s: %d begins with %q%c: %v %v", c.target, resp.StatusCode, head, blank, err, err2)
		}
		release <- c.outcome
		rest, err := io.ReadAll(body)
		_ = resp.Body.Close()
		text := strings.TrimLeft(string(rest), " ")
		if err != nil || !strings.HasPrefix(text, "<"+c.last) || !strings.Contains(text, c.text) || xml.Unmarshal([]byte(head+string(rest)), new(struct{})) != nil {
			t.Errorf("%s: ends with %s, want %s with %s: %v", c.target, text, c.last, c.text, err)
		}
		g.blobs.before(nil)
	}
	g.holds("/bkt/copy", "content")
	g.holds("/bkt/none", "")
}

// TestSlowCopyOverHTTP10 is answered when it is done: that version has no answers whose length is not known.
func TestSlowCopyOverHTTP10(t *testing.T) {
	const slow = time.Millisecond
	g := start(t, Config{SlowAfter: slow})
	g.as(rootKey, "PUT", "/bkt/k", "content").want(200, "")
	g.blobs.before(func(context.Context) error { <-time.After(10 * slow); return nil })
	conn, err := net.Dial("tcp", g.host)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	request := "PUT /bkt/copy HTTP/1.0\r\nHost: " + g.host + "\r\n"
	for _, f := range g.sign(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: bkt/k").Fields {
		request += f.Name + ": " + f.Value + "\r\n"
	}
	if _, err := io.WriteString(conn, request+"Content-Length: 0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || resp.ContentLength != int64(len(body)) || !strings.Contains(string(body), "</CopyObjectResult>") {
		t.Errorf("%d %v of %d bytes: %s %v", resp.StatusCode, resp.TransferEncoding, resp.ContentLength, body, err)
	}
}

// TestCopyOfAClientThatLeft is given up: it would take room and time for nobody.
func TestCopyOfAClientThatLeft(t *testing.T) {
	g := start(t, Config{SlowAfter: time.Millisecond})
	g.as(rootKey, "PUT", "/bkt/k", "content").want(200, "")
	begun, ended := make(chan struct{}), make(chan struct{})
	g.blobs.before(func(ctx context.Context) error {
		close(begun)
		<-ctx.Done()
		close(ended)
		return ctx.Err()
	})
	response := g.open(g.sign(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: bkt/k"), "")
	<-begun // a copy whose client leaves earlier never opens its source
	_ = response.Body.Close()
	<-ended
	g.blobs.before(nil)
	g.holds("/bkt/copy", "")
}
