package filer

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weed/filer/internal/buckets"
	"weed/filer/internal/fakecluster"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
)

// TestConvert makes a bucket of a directory. Its files are objects then, with the same chunks, and what describes them. What can't
// be an object is in /lost+found.
func TestConvert(t *testing.T) {
	t.Run("bolt", func(t *testing.T) { convert(t, newStore(t)) })
	t.Run("memory", func(t *testing.T) { convert(t, &faulty{Store: memory.New(store.Options{FIDs: FIDs})}) })
}

func convert(t *testing.T, s *faulty) {
	x, b, as := withBucketIn(t, s)
	if _, err := b.Create(t.Context(), "bkt", objects.Bucket{}); err != nil {
		t.Fatal(err)
	}
	large := random(6 << 20)
	for _, f := range []struct{ path, content string }{{"a.txt", "hello"}, {"d/large", large}, {"d/e/log", "one "}, {"empty", ""}, {strings.Repeat(strings.Repeat("x", 250)+"/", 4) + "longlonglonglonglong!", "long"}} {
		x.want(201, "PUT", "/buckets/old/"+f.path+"?ts=1700000000&mode=600", f.content, "Content-Type", "text/x-test", "Seaweed-Color", "red", "Cache-Control", "no-store")
	}
	x.want(201, "PUT", "/buckets/old/d/e/log?op=append", "two")
	x.want(201, "PUT", "/buckets/old/holes?offset=3", "begins late")
	x.want(201, "PUT", "/buckets/old/holes?offset=5", "xx")
	x.want(201, "PUT", "/buckets/old/ttl?ttl=3d", "for days")
	x.want(201, "PUT", "/buckets/old/soon?ttl=1m", "for a minute")
	x.clock.pass(2 * time.Minute)
	x.want(201, "POST", "/buckets/old/nothing/", "", "Content-Length", "0")
	etag := x.want(200, "HEAD", "/buckets/old/d/e/log", "").header.Get("ETag")

	if _, err := b.Create(t.Context(), "old", objects.Bucket{}); !errors.Is(err, objects.ErrInTree) || !strings.Contains(err.Error(), "s3.bucket.convert old") {
		t.Errorf("a bucket over a directory: %v", err)
	}
	x.want(401, "POST", "/.weed/convert?bucket=old", "")
	for name, status := range map[string]int{"none": 404, "bkt": 409, "Old": 400, "..": 400, "": 400} {
		as(status, "POST", "/.weed/convert?bucket="+name, "")
	}
	if got := as(200, "POST", "/.weed/convert?bucket=old", ""); !strings.HasSuffix(got.body, `{"objects":5,"aside":2,"done":true}`+"\n") {
		t.Errorf("converted: %s", got.body)
	}
	as(409, "POST", "/.weed/convert?bucket=old", "")
	for key, want := range map[string]string{"a.txt": "hello", "d/large": large, "d/e/log": "one two", "empty": ""} {
		got := as(200, "GET", "/buckets/old/"+key, "")
		if got.body != want || got.header.Get("Content-Type") != "text/x-test" || got.header.Get("Seaweed-Color") != "red" ||
			got.header.Get("Cache-Control") != "no-store" || key == "d/e/log" && got.header.Get("ETag") != etag || key == "a.txt" &&
			(got.header.Get("ETag") != `"5d41402abc4b2a76b9719d911017c592"` || got.header.Get("Last-Modified") != "Tue, 14 Nov 2023 22:13:20 GMT") {
			t.Errorf("%s: %d bytes, %v", key, len(got.body), got.header)
		}
	}
	if got := as(200, "GET", "/buckets/old/holes", ""); got.body != "\x00\x00\x00bexxns late" {
		t.Errorf("a file that was written at offsets: %q", got.body)
	}
	x.want(401, "GET", "/buckets/old/a.txt", "")
	if _, err := x.store.Find(t.Context(), "/buckets/old"); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("the directory: %v", err)
	}
	if got := x.want(200, "GET", "/lost+found/buckets/old/ttl", ""); got.body != "for days" {
		t.Errorf("a file with a time to live: %q", got.body)
	}
	x.settled(1 + 6 + 2 + 2 + 1 + 1) // a.txt, large, the log, holes, and what was set aside
	if r, _ := x.verify("fix=true&graceSeconds=0"); r.Leaks+r.Dangling+r.Failures > 0 {
		t.Errorf("verify: %+v", r)
	}
	as(202, "DELETE", "/buckets/old?recursive=true", "")
	x.settled(2)
}

// TestConvertGoesOn continues conversions that were broken off. Meanwhile nothing is written, and each file can be read.
func TestConvertGoesOn(t *testing.T) {
	x, b, as := withBucket(t)
	x.want(201, "PUT", "/buckets/old/a", "one")
	x.want(201, "PUT", "/buckets/old/d/b", "two")
	body, rest := io.Pipe()
	slow := make(chan reply)
	go func() { slow <- x.do("PUT", "/buckets/old/a", body, key("admin")...) }()
	if _, err := io.WriteString(rest, random(2<<20)); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the upload is under way", func() error { // a chunk is there
		return fakecluster.WantBlobs(x.cluster, 4)()
	})
	a, err := x.store.Find(t.Context(), "/buckets/old/a")
	if err == nil {
		err = b.BeginConversion(t.Context(), "old", buckets.DefaultOwner)
	}
	if err != nil {
		t.Fatal(err)
	}
	e, _ := tree.Decode(a.Value)
	file := objects.File{TreeFile: store.TreeFile{Path: "/buckets/old/a", Was: a.Version}, Object: objects.Object{Key: "a", ETag: "x"}, Chunks: e.Chunks}
	if err := b.Adopt(t.Context(), "old", []objects.File{file}); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{"a": "one", "d/b": "two"} {
		if got := as(200, "GET", "/buckets/old/"+path, ""); got.body != want {
			t.Errorf("%s is %q meanwhile", path, got.body)
		}
	}
	as(503, "GET", "/buckets/old/d", "")
	as(503, "GET", "/buckets/old/", "")
	as(503, "PUT", "/buckets/old/a", "new")
	as(503, "GET", "/.weed/entries", "")
	_ = rest.Close()
	if got := <-slow; got.status != 409 {
		t.Errorf("an upload that was begun before: %d %s", got.status, got.body)
	}
	_, err = b.Create(t.Context(), "bkt", objects.Bucket{})
	if err = errors.Join(err, b.BeginConversion(t.Context(), "bkt", buckets.DefaultOwner)); err != nil { // as if only the end of that were missing
		t.Fatal(err)
	}
	as(503, "GET", "/buckets/bkt/", "")
	for _, name := range []string{"old", "bkt"} {
		if got := as(200, "POST", "/.weed/convert?bucket="+name, ""); !strings.Contains(got.body, `"done":true`) {
			t.Errorf("converted: %s", got.body)
		}
		as(200, "GET", "/buckets/"+name+"/", "")
	}
	if got := as(200, "GET", "/buckets/old/d/b", ""); got.body != "two" {
		t.Errorf("d/b is %q", got.body)
	}
	x.settled(2)
}

// badListing answers the first listing of a directory with an error, or else with nothing.
type badListing struct {
	store.Store
	dir    store.Path
	err    error
	struck atomic.Bool
}

func (s *badListing) List(ctx context.Context, dir store.Path, opts store.ListOptions) ([]store.Record, error) {
	if dir == s.dir && !s.struck.Swap(true) {
		return nil, s.err
	}
	return s.Store.List(ctx, dir, opts)
}

// A conversion ends with the removal of its directory.
func TestConvertLosesNoFileThatAPassHasMissed(t *testing.T) {
	for _, failure := range []error{nil, store.ErrUnavailable} {
		x, _, as := withBucketIn(t, &faulty{Store: &badListing{Store: memory.New(store.Options{FIDs: FIDs}), dir: "/buckets/old/d", err: failure}})
		x.want(201, "PUT", "/buckets/old/a", "seen")
		x.want(201, "PUT", "/buckets/old/d/b", "missed")
		if got := as(200, "POST", "/.weed/convert?bucket=old", ""); strings.Contains(got.body, `"done":true`) != (failure == nil) {
			t.Errorf("with the error %v: %s", failure, got.body)
		}
		x.wantContent("/buckets/old/d/b", "missed")
	}
}
