//go:build integration

package testcluster_test

import (
	"context"
	"crypto/md5" //nolint:gosec // S3's ETags
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/test/testcluster"
	"weed/s3/request"
	"weed/s3/signature"
)

// s3Identities is a file of them with the key of s3Key.
const s3Identities = `{"identities": [{"name": "test", "credentials": [{"accessKey": "TEST", "secretKey": "test's"}], "actions": ["Admin"]}]}`

var s3Key = signature.Signer{AccessKey: "TEST", Secret: "test's", Region: "us-east-1"}

// s3Do sends a signed request; target is a path with its query.
func s3Do(addr, method, target, body string, headers ...string) testcluster.Answer {
	return s3DoWithin(testcluster.Patience, addr, method, target, body, headers...)
}

func s3DoWithin(limit time.Duration, addr, method, target, body string, headers ...string) testcluster.Answer {
	h := request.Head{Method: method, Host: addr}
	h.SetTarget(target)
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		h.Fields = append(h.Fields, request.Field{Name: name, Value: value})
	}
	if _, err := s3Key.Sign(&h, "UNSIGNED-PAYLOAD", time.Now()); err != nil {
		panic(err) // a target that no test has
	}
	headers = headers[:0:0]
	for _, f := range h.Fields {
		headers = append(headers, f.Name+": "+f.Value)
	}
	return testcluster.DoWithin(limit, method, "http://"+addr+target, body, headers...)
}

const (
	objectBucket  = "/bkt"
	objectSlots   = 4 // keys that are in use at one time
	objectClients = 8
	objectTries   = 4 // of one request
	firstPart     = 5 << 20
	mostHaste     = 10 * time.Millisecond // of a client that does not wait for the answer
)

// objectWork is what clients do to few objects, and all that they were told.
type objectWork struct {
	t     *testing.T
	addrs []string // of gateways
	seed  uint64
	begun time.Time
	done  atomic.Int64

	mu        sync.Mutex // guards the fields below
	slots     [objectSlots]*objectHistory
	all       []*objectHistory
	versioned []*versionHistory // the last key is in use
}

// history returns that of the key in a slot. A key that has had enough is followed by another one.
func (w *objectWork) history(slot int) *objectHistory {
	w.mu.Lock()
	defer w.mu.Unlock()
	if h := w.slots[slot]; h == nil || h.full() {
		w.slots[slot] = &objectHistory{key: fmt.Sprintf("k/%d", len(w.all))}
		w.all = append(w.all, w.slots[slot])
	}
	return w.slots[slot]
}

// objectClient does one thing after the other.
type objectClient struct {
	*objectWork
	number, count int
	random        *rand.Rand
	addr          string
	pause         *time.Ticker
	seen          map[string]string // the last ETag that it knows of, by key
}

func (w *objectWork) run(ctx context.Context, number int) {
	c := &objectClient{objectWork: w, number: number, random: rand.New(rand.NewPCG(w.seed, uint64(number))),
		pause: time.NewTicker(10 * time.Millisecond), seen: map[string]string{}}
	defer c.pause.Stop()
	for ctx.Err() == nil {
		c.addr = w.addrs[c.random.IntN(len(w.addrs))]
		if c.random.IntN(4) == 0 {
			c.useVersions()
			continue
		}
		h := w.history(c.random.IntN(objectSlots))
		e := try{client: number, what: []verb{putObject, putObject, putObject, completeObject, deleteObject, getObject}[c.random.IntN(6)]}
		switch c.random.IntN(3) {
		case 0:
			e.absent = e.what == putObject || e.what == completeObject
		case 1:
			if e.what != getObject {
				e.match = c.seen[h.key]
			}
		}
		c.do(h, e)
	}
}

// sending is a request that may be sent again.
type sending struct {
	method, target, body string
	headers              []string
}

// do sends a request until it is answered, as SDKs do: with the same number.
func (c *objectClient) do(h *objectHistory, e try) {
	s, ok := c.prepare(h, &e)
	for range objectTries {
		if !ok {
			return
		}
		e.from = time.Since(c.begun)
		a := s3DoWithin(c.patience(), c.addr, s.method, s.target, s.body, s.headers...)
		e.to = time.Since(c.begun)
		if !a.NeverSent() && c.judge(&e, a) {
			h.add(e)
			if e.verdict != objectUnknown {
				c.done.Add(1)
				if e.verdict == objectDone {
					c.seen[h.key] = e.etag
				}
				return
			}
		}
		ok = c.findGateway()
	}
}

// patience returns how long the client waits for a response. Sometimes it goes away while the gateway works.
func (c *objectClient) patience() time.Duration {
	if c.random.IntN(10) == 0 {
		return time.Duration(c.random.IntN(int(mostHaste)))
	}
	return testcluster.Patience
}

// prepare makes the request, and for a completion an upload with its parts.
func (c *objectClient) prepare(h *objectHistory, e *try) (s sending, ok bool) {
	c.count++
	s = sending{method: http.MethodGet, target: objectBucket + "/" + h.key}
	if e.match != "" {
		s.headers = append(s.headers, `If-Match: "`+e.match+`"`)
	}
	if e.absent {
		s.headers = append(s.headers, "If-None-Match: *")
	}
	s.headers = append(s.headers, fmt.Sprintf("Amz-Sdk-Invocation-Id: %d-%d", c.number, c.count))
	word := fmt.Sprintf("%d.%d ", c.number, c.count)
	content := strings.Repeat(word, 1+c.random.IntN(5000))
	switch e.what {
	case putObject:
		if c.random.IntN(10) == 0 {
			content = strings.Repeat(word, (3<<19)/len(word)) // of two chunks
		}
		e.etag = sumOf(content)
		s.method, s.body, s.headers = http.MethodPut, content, append(s.headers, describe(e.etag, content)...)
	case completeObject:
		parts := []string{content}
		if c.random.IntN(10) == 0 {
			parts = []string{strings.Repeat(word, firstPart/len(word)+1), content}
		}
		h.mu.Lock()
		e.upload = h.uploads
		h.uploads++
		h.mu.Unlock()
		if e.upload >= maxUploads {
			return s, false
		}
		s.method = http.MethodPost
		s.target, s.body, ok = c.upload(s.target, parts, &e.etag)
		return s, ok
	case deleteObject:
		s.method = http.MethodDelete
	}
	return s, true
}

func sumOf(content string) string {
	sum := md5.Sum([]byte(content)) //nolint:gosec // see the import
	return hex.EncodeToString(sum[:])
}

// describe is metadata by which a reader knows that an object is whole, and that its ETag, its metadata and its content are
// of one write.
func describe(etag, content string) []string {
	return []string{"X-Amz-Meta-Etag: " + etag, "X-Amz-Meta-Sum: " + sumOf(content), "Content-Type: text/x-" + etag[:8]}
}

// upload uploads parts, and returns the target and the body of the completion.
func (c *objectClient) upload(target string, parts []string, etag *string) (complete, body string, ok bool) {
	var sums []byte
	body = "<CompleteMultipartUpload>"
	for i, part := range parts {
		sum := md5.Sum([]byte(part)) //nolint:gosec // see the import
		sums = append(sums, sum[:]...)
		body += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%x</ETag></Part>", i+1, sum)
	}
	*etag = fmt.Sprintf("%s-%d", sumOf(string(sums)), len(parts))
	a, ok := c.repeat(sending{http.MethodPost, target + "?uploads=", "", describe(*etag, strings.Join(parts, ""))})
	if !ok {
		return "", "", false
	}
	_, id, _ := strings.Cut(string(a.Body), "<UploadId>")
	id, _, _ = strings.Cut(id, "</UploadId>")
	for i, part := range parts {
		if _, ok = c.repeat(sending{http.MethodPut, fmt.Sprintf("%s?partNumber=%d&uploadId=%s", target, i+1, id), part, nil}); !ok {
			return "", "", false
		}
	}
	return target + "?uploadId=" + id, body + "</CompleteMultipartUpload>", true
}

// repeat sends a request that no other client can come in the way of, until it has succeeded.
func (c *objectClient) repeat(s sending) (a testcluster.Answer, ok bool) {
	for range objectTries {
		a = s3Do(c.addr, s.method, s.target, s.body, s.headers...)
		if a.Status == http.StatusOK {
			return a, true
		}
		if a.Status > 0 && a.Status < 500 {
			c.t.Errorf("%s %s: %v", s.method, s.target, a.Err())
			return a, false
		}
		if !c.findGateway() {
			break
		}
	}
	return a, false
}

// findGateway waits until a gateway takes objects; false says that the test is over.
func (c *objectClient) findGateway() bool {
	for n := c.number; c.t.Context().Err() == nil; n++ {
		c.addr = c.addrs[n%len(c.addrs)]
		if s3Do(c.addr, http.MethodPut, fmt.Sprintf("%s/probe/%d", objectBucket, c.number), "x").Status == http.StatusOK {
			return true
		}
		<-c.pause.C
	}
	return false
}

// judge reads an answer; false says that it says nothing.
func (c *objectClient) judge(e *try, a testcluster.Answer) bool {
	e.say = fmt.Sprint(a.Status)
	if a.Status != http.StatusOK {
		e.say = a.Err().Error()
	}
	switch text := string(a.Body); {
	case e.what == getObject:
		e.verdict, e.etag = objectDone, ""
		if a.Status == http.StatusOK {
			e.etag = c.whole(a)
		}
		return a.Status == http.StatusOK || a.Status == http.StatusNotFound
	case a.Status == http.StatusOK && e.what != deleteObject:
		e.verdict = objectDone
		if !strings.Contains(a.Header.Get("ETag")+text, e.etag) {
			c.t.Errorf("%v: another ETag: %v %s", e, a.Header, text)
		}
	case a.Status == http.StatusNoContent && e.what == deleteObject:
		e.verdict = objectDone
	case a.Status == http.StatusPreconditionFailed, strings.Contains(text, "<Code>NoSuchKey<"):
		e.verdict = objectRefused
	case strings.Contains(text, "<Code>NoSuchUpload<"):
		e.verdict = uploadGone
	case a.Status == 0 || a.Status >= 500:
		e.verdict = objectUnknown
	default:
		c.t.Errorf("%v", e)
		return false
	}
	return true
}

// whole returns the ETag of an object that was read, and wants all of it to be of one write.
func (w *objectWork) whole(a testcluster.Answer) string {
	etag := strings.Trim(a.Header.Get("ETag"), `"`)
	if a.Header.Get("X-Amz-Meta-Etag") != etag || a.Header.Get("X-Amz-Meta-Sum") != sumOf(string(a.Body)) ||
		a.Header.Get("Content-Type") != "text/x-"+etag[:min(8, len(etag))] {
		w.t.Errorf("an object of several writes: %d bytes %.40q, %v", len(a.Body), a.Body, a.Header)
	}
	return etag
}
