package s3

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"weed/client"
	"weed/filer/objects"
	"weed/internal/cluster/failures"
	"weed/internal/http/budget"
	"weed/internal/http/httpx"
)

func wantRefusalOf(t *testing.T, tally *failures.Tally, name budget.Name) {
	t.Helper()
	if got := tally.Recent(); len(got) != 1 || !got[0].Ongoing || !strings.HasPrefix(got[0].Cause, name.Error()) {
		t.Errorf("the status gets %+v, want %q", got, name)
	}
}

func TestStatusNamesABudgetThatRefuses(t *testing.T) {
	tally := new(failures.Tally)
	g := start(t, Config{Guard: &httpx.Guard{Failures: tally}})
	g.as(rootKey, "PUT", "/bkt/k", "x").want(200, "")
	g.blobs.before(func(context.Context) error { return budget.Fragments.Refuse(objects.ErrBusy) })
	g.as(rootKey, "GET", "/bkt/k", "").want(503, "SlowDown")
	wantRefusalOf(t, tally, budget.Fragments)
}

func TestStatusNamesADownloadThatBreaksOff(t *testing.T) {
	for cause, want := range map[error]int{client.ErrUnavailable: 1, client.ErrNotFound: 0, net.ErrClosed: 0} {
		tally := new(failures.Tally)
		g := start(t, Config{Guard: &httpx.Guard{Failures: tally}})
		g.as(rootKey, "PUT", "/bkt/k", strings.Repeat("x", 100_000)).want(200, "")
		g.blobs.mu.Lock()
		g.blobs.breaks = cause
		g.blobs.mu.Unlock()
		conn, _ := g.dial(g.sign(rootKey, "GET", "/bkt/k", ""))
		_, _ = io.Copy(io.Discard, conn)
		conn.Close()
		if got := tally.Recent(); len(got) != want {
			t.Errorf("after %q the status gets %+v", cause, got)
		}
	}
}

func TestStatusNamesTheLimitOfConnections(t *testing.T) {
	tally := new(failures.Tally)
	g := start(t, Config{Guard: &httpx.Guard{Failures: tally}, MaxConns: 1}) // its client keeps that connection
	conn, err := net.Dial("tcp", g.host)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = conn.Read(make([]byte, 1))
	wantRefusalOf(t, tally, budget.Connections)
}

func TestBrokenHTTPChunkIsTheClientsFault(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/open", "").want(200, "")
	const field = "--b\r\nContent-Disposition: form-data; name=key\r\n\r\nk"
	const file = field + "\r\n--b\r\nContent-Disposition: form-data; name=file; filename=f\r\n\r\ncontent"
	for _, sent := range []string{field, file} {
		for _, broken := range []string{"\r\nzz\r\n", "too long\r\n", "\r\nffffffffffffffffff\r\n"} {
			conn, next := g.dial(g.sign(nobody, "POST", "/open", "", "Transfer-Encoding: chunked", "Content-Type: multipart/form-data; boundary=b"))
			fmt.Fprintf(conn, "%x\r\n%s%s", len(sent), sent, broken)
			next().want(http.StatusBadRequest, "IncompleteBody")
			conn.Close()
		}
	}
	g.as(rootKey, "GET", "/open/k", "").want(404, "")
}

func TestUnreadListingGivesWay(t *testing.T) {
	g := start(t, Config{})
	for i := range 1000 { // escaped, these keys are more than the buffers of a socket take
		g.as(rootKey, "PUT", fmt.Sprint("/bkt/", i, strings.Repeat("%26", 1000)), "").want(200, "")
	}
	g.server.pages.TryAcquire(pagesAtOnce - 1)
	unread := g.open(g.sign(rootKey, "GET", "/bkt", ""), "")
	defer unread.Body.Close()
	for _, query := range []string{"?max-keys=1", "?versions&max-keys=100", "?uploads"} {
		g.as(rootKey, "GET", "/bkt"+query, "").want(200, "")
	}
	if n, err := io.Copy(io.Discard, unread.Body); err == nil {
		t.Errorf("the client has kept its page of %d bytes", n)
	}
}
