//go:build integration && long

package testcluster_test

import (
	"context"
	"encoding/xml"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
)

var busyClients = flag.Int("busy.clients", 64, "the number of S3 clients in the tests of a busy store")

// busyTraffic is S3 clients that repeat no request. Their bucket has versions, so a write that is applied twice leaves a version too many.
type busyTraffic struct {
	t       *testing.T
	clients []busyClient
	stop    func()
}

type busyClient struct {
	t               *testing.T
	gateway, prefix string
	random          *rand.Rand
	objects         []busyObject // that can be read
	// Each write that succeeds adds a version or a delete marker. A write that fails may add one.
	added, unknown int
	steps          atomic.Int64

	mu       sync.Mutex
	requests int
	slowest  time.Duration
	failures []busyFailure
}

type busyObject struct {
	target, noise string
	size          int
}

type busyFailure struct {
	method, target string
	answer         testcluster.Answer
}

func (s *busyStore) startTraffic() *busyTraffic {
	s.await(http.MethodPut, "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	large := busyObject{objectBucket + "/large", "large", 3 * stripeBytes}
	s.await(http.MethodPut, "/large", noiseFor(large.noise, large.size))
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	l := &busyTraffic{t: s.t, clients: make([]busyClient, *busyClients), stop: func() { cancel(); running.Wait() }}
	s.t.Cleanup(l.stop)
	for i := range l.clients {
		c := &l.clients[i]
		c.t, c.gateway, c.prefix = s.t, s.all[i%len(s.all)].s3, fmt.Sprintf("client%02d-", i)
		c.random, c.objects = rand.New(rand.NewPCG(s.random.Uint64(), 0)), []busyObject{large}
		running.Go(func() {
			for pause.For(ctx, time.Duration(c.random.IntN(100))*time.Millisecond) {
				c.step()
				c.steps.Add(1)
			}
		})
	}
	l.judge("no fault", false)
	return l
}

// awaitRound waits until each client has completed the step that it is in, and two more.
func (l *busyTraffic) awaitRound() {
	before := make([]int64, len(l.clients))
	for i := range l.clients {
		before[i] = l.clients[i].steps.Load()
	}
	testcluster.WaitFor(l.t, "all clients go on", func() error {
		for i := range l.clients {
			if l.clients[i].steps.Load() < before[i]+3 {
				return fmt.Errorf("client %d waits", i)
			}
		}
		return nil
	})
}

// judge reports the failures since its last call. A new leader of the metadata excuses the one write that each client may have had in flight.
func (l *busyTraffic) judge(fault string, newLeader bool) {
	l.awaitRound()
	requests, failed, slowest := 0, 0, time.Duration(0)
	for i := range l.clients {
		c := &l.clients[i]
		c.mu.Lock()
		for n, f := range c.failures {
			inDoubt := f.method != http.MethodGet && strings.Contains(string(f.answer.Body), "the store of the buckets does not respond")
			if !newLeader || !inDoubt || n > 0 {
				l.t.Errorf("%s: %s %s: %v", fault, f.method, f.target, f.answer.Err())
			}
		}
		requests, failed, slowest = requests+c.requests, failed+len(c.failures), max(slowest, c.slowest)
		c.requests, c.failures, c.slowest = 0, nil, 0
		c.mu.Unlock()
	}
	l.t.Logf("%s: %d of %d requests failed, and the slowest took %v", fault, failed, requests, slowest.Round(time.Millisecond))
}

// finish ends the traffic, and compares the bucket with what the clients were told.
func (l *busyTraffic) finish() {
	l.stop()
	for i := range l.clients {
		c := &l.clients[i]
		for _, o := range c.objects {
			c.read(o)
		}
		if n := c.countVersions(); n < c.added || n > c.added+c.unknown {
			l.t.Errorf("client %d has %d versions after %d writes, and %d with an unknown outcome", i, n, c.added, c.unknown)
		}
		for _, f := range c.failures {
			l.t.Errorf("at the end: %s %s: %v", f.method, f.target, f.answer.Err())
		}
	}
}

func (c *busyClient) countVersions() (n int) {
	for from := ""; ; {
		a, _ := c.do(http.MethodGet, objectBucket+"?versions&prefix="+c.prefix+from, "")
		var page struct {
			Version, DeleteMarker []struct{}
			IsTruncated           bool
			NextKeyMarker         string
			NextVersion           string `xml:"NextVersionIdMarker"`
		}
		_ = xml.Unmarshal(a.Body, &page) // the count is wrong then
		if n += len(page.Version) + len(page.DeleteMarker); !page.IsTruncated {
			return n
		}
		from = "&key-marker=" + page.NextKeyMarker + "&version-id-marker=" + page.NextVersion
	}
}

func (c *busyClient) do(method, target, body string, headers ...string) (_ testcluster.Answer, ok bool) {
	began := time.Now()
	a := s3Do(c.gateway, method, target, body, headers...)
	// A slow copy or completion sends its status early, and its error in the body.
	ok = a.Status/100 == 2 && (method == http.MethodGet || !strings.Contains(string(a.Body), "<Error>"))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests, c.slowest = c.requests+1, max(c.slowest, time.Since(began))
	if !ok {
		c.failures = append(c.failures, busyFailure{method, target, a})
	}
	return a, ok
}

func (c *busyClient) addVersion(method, target, body string) bool {
	_, ok := c.do(method, target, body)
	if ok {
		c.added++
	} else {
		c.unknown++
	}
	return ok
}

func (c *busyClient) step() {
	i, target := c.random.IntN(len(c.objects)), fmt.Sprint(objectBucket, "/", c.prefix, c.steps.Load())
	switch old, kind := c.objects[i], c.random.IntN(10); {
	case kind < 4:
		size := []int{100, 100, 100_000, stripeBytes}[kind] // in a row, as copies, and as a stripe
		if c.addVersion(http.MethodPut, target, noiseFor(target, size)) {
			c.objects = append(c.objects, busyObject{target, target, size})
		}
	case kind == 4:
		c.copyAsPart(old, target)
	case kind == 5 && i > 0: // all clients share the first object
		c.objects = append(c.objects[:i], c.objects[i+1:]...)
		c.addVersion(http.MethodDelete, old.target, "")
	case kind == 6:
		c.do(http.MethodGet, objectBucket+"?list-type=2&max-keys=20&prefix="+c.prefix, "")
	default:
		c.read(old)
	}
}

func (c *busyClient) read(o busyObject) {
	if a, ok := c.do(http.MethodGet, o.target, ""); ok && string(a.Body) != noiseFor(o.noise, o.size) {
		c.t.Errorf("%s has %d bytes that were not written", o.target, len(a.Body))
	}
}

func (c *busyClient) copyAsPart(from busyObject, target string) {
	var said struct {
		Upload string `xml:"UploadId"`
		ETag   string
	}
	a, ok := c.do(http.MethodPost, target+"?uploads", "")
	if ok {
		_ = xml.Unmarshal(a.Body, &said) // the next request fails then
		a, ok = c.do(http.MethodPut, target+"?partNumber=1&uploadId="+said.Upload, "", "x-amz-copy-source: "+from.target)
		_ = xml.Unmarshal(a.Body, &said)
	}
	parts := "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + said.ETag + "</ETag></Part></CompleteMultipartUpload>"
	if ok && c.addVersion(http.MethodPost, target+"?uploadId="+said.Upload, parts) {
		c.objects = append(c.objects, busyObject{target, from.noise, from.size})
	}
}
