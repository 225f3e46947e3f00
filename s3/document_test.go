package s3

import (
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"weed/internal/http/httpx"
)

// TestDocumentsShareABudget: while one document holds the budget, others get SlowDown, and objects are not affected.
func TestDocumentsShareABudget(t *testing.T) {
	const size = 64 << 10
	g := startWith(t, Config{}, func(s *Server) { s.documents = httpx.NewBudget(size, time.Millisecond) })
	const tags = "<Tagging><TagSet/></Tagging>"
	large := tags + strings.Repeat(" ", size-len(tags))
	for range parsersAtOnce { // so the document waits for a parser
		g.server.parsers <- struct{}{}
	}
	conn, next := g.dial(g.sign(rootKey, "PUT", "/bkt?tagging", large, fmt.Sprint("Content-Length: ", size)))
	io.WriteString(conn, large)
	for g.server.documents.InUse() < size {
		runtime.Gosched()
	}
	g.as(rootKey, "POST", "/bkt?delete", "<Delete><Object><Key>k</Key></Object></Delete>").want(503, "SlowDown").has("Retry-After: 1")
	g.as(rootKey, "PUT", "/bkt?policy", "{}").want(503, "SlowDown")
	g.as(rootKey, "PUT", "/bkt/k", "x").want(200, "")
	<-g.server.parsers
	next().want(204, "")
	g.as(rootKey, "PUT", "/bkt?tagging", "<Tagging>").want(400, "MalformedXML")
	if used := g.server.documents.InUse(); used != 0 {
		t.Errorf("%d bytes of the budget were not released", used)
	}
}

// TestStrangersSendNoDocuments: the refusal comes although the body has hardly begun.
func TestStrangersSendNoDocuments(t *testing.T) {
	g := start(t, Config{})
	conn, next := g.dial(g.sign(nobody, "POST", "/bkt?delete", "", "Content-Length: 7500000"))
	io.WriteString(conn, "<Delete")
	next().want(403, "AccessDenied")
	g.setPolicy("Allow s3:DeleteObject bkt/tmp/*")
	g.as(nobody, "POST", "/bkt?delete", "<Delete><Object><Key>tmp/k</Key></Object></Delete>").want(200, "<Deleted>")
}
