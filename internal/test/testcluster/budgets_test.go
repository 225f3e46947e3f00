//go:build integration

package testcluster_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/filer/codec"
	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
)

// idlers are clients without a key, which begin a request and then do little.
type idlers struct {
	store *stripedStore
	ctx   context.Context
	sent  sync.WaitGroup // the first bytes
	ended sync.WaitGroup
}

// start lets some clients send the beginning of a request, and then step bytes each second. They read nothing.
func (c *idlers) start(clients int, line string, declared, first, step int) {
	text := fmt.Sprintf("%s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", line, c.store.m.s3, declared, strings.Repeat(" ", first))
	more := strings.Repeat(" ", step)
	for range clients {
		conn, err := net.Dial("tcp", c.store.m.s3)
		c.store.must(err)
		context.AfterFunc(c.ctx, func() { _ = conn.Close() })
		c.sent.Add(1)
		c.ended.Go(func() {
			_, err := io.WriteString(conn, text)
			if declared == 0 { // a download counts from its first byte
				_, err = conn.Read(make([]byte, 1))
			}
			for c.sent.Done(); err == nil && pause.For(c.ctx, time.Second); {
				_, err = io.WriteString(conn, more)
			}
		})
	}
}

func TestClientsThatDoLittleHoldLittle(t *testing.T) {
	s := newStripedStore(t, 1, 0)
	s.start(s.m, 4, "-secretFile="+s.secret, "-survive=1")
	s.open()
	s.await(http.MethodPut, "?policy", `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": ["s3:GetObject", "s3:PutObject", "s3:PutObjectTagging"],
		"Resource": "arn:aws:s3:::bkt/public*"}}`)
	content := noiseFor("public", 16<<20)
	writeAndRead := func(key string) []codec.Chunk { // without retries
		began := time.Now()
		s.must(s3Do(s.m.s3, http.MethodPut, objectBucket+"/"+key, content).Want(http.StatusOK))
		written := time.Now()
		if a := s3Do(s.m.s3, http.MethodGet, objectBucket+"/"+key, ""); string(a.Body) != content {
			t.Fatalf("%s: status %d with %d bytes", key, a.Status, len(a.Body))
		}
		read := time.Since(written)
		s.must(s3Do(s.m.s3, http.MethodPut, objectBucket+"/"+key+"?tagging", "<Tagging><TagSet/></Tagging>").Want(http.StatusOK))
		chunks := s.rows()[key]
		t.Logf("%s: %d chunks, written in %v, read in %v", key, len(chunks), written.Sub(began), read)
		return chunks
	}
	usual := writeAndRead("public")
	s.must(testcluster.DoWithin(testcluster.Patience, http.MethodPut, "http://"+s.m.s3+"/bkt/public-small", "x").Want(http.StatusOK))

	ctx, stop := context.WithCancel(t.Context())
	crowd := &idlers{store: s, ctx: ctx}
	defer crowd.ended.Wait()
	defer stop()
	crowd.start(100, "GET /bkt/public", 0, 0, 0)
	crowd.start(200, "PUT /bkt/public-paused", 1<<30, 70<<10, 1<<10)
	crowd.start(100, "PUT /bkt/public-trickling", 1<<30, 70<<10, 16<<10)
	crowd.start(10, "PUT /bkt/public-quick-at-first", 1<<30, 1<<20, 1<<10)
	crowd.start(200, "PUT /bkt/public?tagging", 64<<10, 10, 200)
	crowd.sent.Wait()

	// The first upload may meet clients that have not turned out to be slow yet. And on a busy machine, this client may be slow itself.
	asUsual := 0
	for i := range 5 {
		chunks := writeAndRead(fmt.Sprint("other", i))
		if len(chunks) <= len(usual) && !slices.ContainsFunc(chunks, func(c codec.Chunk) bool { return !c.IsFragment() }) {
			asUsual++
		}
	}
	if asUsual < 2 {
		t.Errorf("%d of 5 objects are stripes of at most %d fragments", asUsual, len(usual))
	}
	s.awaitVerdict(s.m, 0)
}
