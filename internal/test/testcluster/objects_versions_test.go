//go:build integration

package testcluster_test

import (
	"encoding/xml"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"weed/filer/objects/objectstest"
	"weed/internal/test/testcluster"
)

const versionedBucket = "/versioned"

// versionHistory is all that happened to one key of the versioned bucket. The name of a version is its ETag. The name of a delete marker is
// "m" and its id.
type versionHistory struct {
	key string

	mu       sync.Mutex // guards the fields below
	ops      []porcupine.Operation
	unknowns int
	listed   []listedVersion // by a recent listing
}

type listedVersion struct{ name, id string }

func (w *objectWork) createVersioned() {
	w.t.Helper()
	testcluster.WaitFor(w.t, "a versioned bucket", func() error {
		s3Do(w.addrs[0], http.MethodPut, versionedBucket, "") // it may exist already
		return s3Do(w.addrs[0], http.MethodPut, versionedBucket+"?versioning=", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").Want(http.StatusOK)
	})
}

// versionedKey returns the history of the key in use. A new key follows before the history becomes too hard for the checker.
func (w *objectWork) versionedKey() *versionHistory {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.versioned); n == 0 || w.versioned[n-1].full() {
		w.versioned = append(w.versioned, &versionHistory{key: fmt.Sprintf("%04d", n)})
	}
	return w.versioned[len(w.versioned)-1]
}

func (h *versionHistory) full() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.ops) >= 200 || h.unknowns >= 6
}

func (h *versionHistory) add(e objectstest.VersionEvent, from, to time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if e.Unknown {
		to, h.unknowns = math.MaxInt64, h.unknowns+1
	}
	h.ops = append(h.ops, porcupine.Operation{Input: e, Call: int64(from), Return: int64(to)})
}

// useVersions sends one request for the versioned key, and lists the key's versions. The listing shows the order of concurrent writes,
// which keeps the checker quick. A request is not repeated, because each repetition may add a version.
func (c *objectClient) useVersions() {
	h := c.versionedKey()
	e, s := c.prepareVersion(h)
	from := time.Since(c.begun)
	a := s3DoWithin(c.patience(), c.addr, s.method, s.target, s.body, s.headers...)
	to := time.Since(c.begun)
	switch {
	case a.Status == 0 || a.Status >= 500:
		e.Unknown = true
	case e.What == "head" && a.Status == http.StatusOK:
		e.Found = c.whole(a)
	case e.What == "hide" && a.Status == http.StatusNoContent:
		e.Name = "m" + a.Header.Get("X-Amz-Version-Id")
	case e.What == "create" && a.Status == http.StatusPreconditionFailed:
		e.Refused = true
	case a.Status >= 300 && (e.What != "head" || a.Status != http.StatusNotFound):
		c.t.Errorf("%s %s: %v", s.method, s.target, a.Err())
	}
	if !a.NeverSent() && (e.What != "head" || !e.Unknown) {
		h.add(e, from, to)
	}
	for c.listVersions(c.addr, h) != nil && c.findGateway() {
		<-c.pause.C
	}
	if !e.Unknown {
		c.done.Add(1)
	}
}

func (c *objectClient) prepareVersion(h *versionHistory) (e objectstest.VersionEvent, s sending) {
	h.mu.Lock()
	listed := h.listed
	h.mu.Unlock()
	e.What = []string{"put", "put", "create", "hide", "head", "remove", "remove", "remove"}[c.random.IntN(8)]
	if len(listed) == 0 && e.What == "remove" {
		e.What = "put"
	}
	s = sending{method: http.MethodDelete, target: versionedBucket + "/" + h.key}
	switch e.What {
	case "put", "create":
		c.count++
		s.method, s.body = http.MethodPut, strings.Repeat(fmt.Sprintf("%d.%d ", c.number, c.count), 1+c.random.IntN(5000))
		e.Name = sumOf(s.body)
		if s.headers = describe(e.Name, s.body); e.What == "create" {
			s.headers = append(s.headers, "If-None-Match: *")
		}
	case "remove": // the races are among the newest versions
		doomed := listed[c.random.IntN(min(len(listed), 2))]
		e.Name, s.target = doomed.name, s.target+"?versionId="+doomed.id
	case "head":
		s.method = http.MethodGet
	}
	return e, s
}

// listVersions adds a listing to the history.
func (w *objectWork) listVersions(addr string, h *versionHistory) error {
	var page struct {
		Elements []struct {
			XMLName xml.Name
			ETag    string
			ID      string `xml:"VersionId"`
		} `xml:",any"`
	}
	from := time.Since(w.begun)
	a := s3Do(addr, http.MethodGet, versionedBucket+"?prefix="+h.key+"&versions=", "")
	to := time.Since(w.begun)
	if a.Status == 0 || a.Status >= 500 {
		return a.Err()
	}
	if err := xml.Unmarshal(a.Body, &page); err != nil || a.Status != http.StatusOK {
		w.t.Errorf("the versions of %s: %v, %v", h.key, err, a.Err())
	}
	var listed []listedVersion
	var names []string
	for _, e := range page.Elements {
		name := strings.Trim(e.ETag, `"`)
		if e.XMLName.Local == "DeleteMarker" {
			name = "m" + e.ID
		}
		if name != "" {
			listed, names = append(listed, listedVersion{name, e.ID}), append(names, name)
		}
	}
	h.add(objectstest.VersionEvent{What: "list", Found: strings.Join(names, " ")}, from, to)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.listed = listed
	return nil
}

// judgeVersions lists each key through every gateway, reads all versions, and checks each history.
func (w *objectWork) judgeVersions() {
	w.t.Helper()
	requests, unknowns := 0, 0
	for _, h := range w.versioned {
		for _, addr := range w.addrs {
			if err := w.listVersions(addr, h); err != nil {
				w.t.Fatalf("the versions of %s: %v", h.key, err)
			}
		}
		for _, v := range h.listed {
			if v.name[0] == 'm' {
				continue
			}
			if a := s3Do(w.addrs[0], http.MethodGet, versionedBucket+"/"+h.key+"?versionId="+v.id, ""); a.Status != http.StatusOK || w.whole(a) != v.name {
				w.t.Errorf("%s: version %v is lost: %v", h.key, v, a.Err())
			}
		}
		ops, err := h.namedOps()
		if err == nil {
			err = objectstest.CheckVersions(ops)
		}
		if err != nil {
			w.t.Errorf("the versions of %s: %v", h.key, err)
		}
		requests, unknowns = requests+len(h.ops), unknowns+h.unknowns
	}
	w.t.Logf("%d versioned keys, %d requests, %d with unknown outcomes", len(w.versioned), requests, unknowns)
}

// namedOps returns the history with names for the markers whose responses were lost. Any deletion without a response may have created such
// a marker. So each of these markers gets a request that begins with the earliest of those deletions.
func (h *versionHistory) namedOps() (ops []porcupine.Operation, err error) {
	var lost []int64
	unnamed := map[string]bool{}
	for _, op := range h.ops {
		e := op.Input.(objectstest.VersionEvent)
		if e.What == "hide" && e.Unknown {
			lost = append(lost, op.Call)
			continue
		}
		ops = append(ops, op)
		for name := range strings.FieldsSeq(e.Found) {
			if name[0] == 'm' {
				unnamed[name] = true
			}
		}
	}
	for _, op := range ops {
		if e := op.Input.(objectstest.VersionEvent); e.What == "hide" {
			delete(unnamed, e.Name)
		}
	}
	if len(unnamed) > len(lost) {
		return nil, fmt.Errorf("%d deletions without a response created the markers %v", len(lost), unnamed)
	}
	for name := range unnamed {
		ops = append(ops, porcupine.Operation{Input: objectstest.VersionEvent{What: "hide", Name: name, Unknown: true}, Call: slices.Min(lost), Return: math.MaxInt64})
	}
	return ops, nil
}
