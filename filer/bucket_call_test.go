package filer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/filer/internal/dump"
	"weed/filer/internal/fakecluster"
	"weed/filer/objects"
	"weed/filer/store"
)

// testKeys: "admin" may do everything, "reader" may read, "lister" may list, all with the secret "s3cret". Everybody may read
// what is in the bucket "public".
type testKeys struct{}

func (testKeys) Knows(accessKey, secret string) (bool, error) {
	return slices.Contains([]string{"admin", "reader", "lister"}, accessKey) && secret == "s3cret", nil
}

func (testKeys) May(accessKey string, in *objects.Bucket, operation, _ string) (bool, error) {
	switch accessKey {
	case "admin":
		return true, nil
	case "reader":
		return operation == opGet, nil
	case "lister":
		return operation == opList || operation == opListBuckets, nil
	}
	return in.Name == "public" && operation == opGet, nil
}

// key is the header field of who has one of testKeys.
func key(accessKey string) []string {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth(accessKey, "s3cret")
	return []string{"Authorization", r.Header.Get("Authorization")}
}

// withBucket runs a filer that has a bucket "b", and returns what asks it with the key of an admin.
func withBucket(t *testing.T) (*fixture, *objects.Buckets, func(status int, method, path, body string, header ...string) reply) {
	t.Helper()
	return withBucketIn(t, newStore(t))
}

func withBucketIn(t *testing.T, s *faulty) (*fixture, *objects.Buckets, func(status int, method, path, body string, header ...string) reply) {
	t.Helper()
	x := startOn(t, fakecluster.New(t, 2), s)
	b, err := x.filer.Buckets()
	if err == nil {
		_, err = b.Create(t.Context(), "b", objects.Bucket{})
	}
	if err != nil {
		t.Fatal(err)
	}
	return x, b, func(status int, method, path, body string, header ...string) reply {
		t.Helper()
		return x.want(status, method, path, body, append(key("admin"), header...)...)
	}
}

func putObject(t *testing.T, b *objects.Buckets, bucket, key, content string) {
	t.Helper()
	if _, err := b.Put(t.Context(), bucket, &objects.Object{Key: key}, strings.NewReader(content), -1, objects.PutOptions{}); err != nil {
		t.Fatal(err)
	}
}

// TestObjectsAsFiles writes, reads, tags and deletes objects below /buckets as clients do it with files.
func TestObjectsAsFiles(t *testing.T) {
	x, b, as := withBucket(t)
	large := random(5 << 20)
	as(201, "PUT", "/buckets/b/d/large", large)
	put := as(201, "PUT", "/buckets/b/d/a.txt?ts=1700000000.25&mode=600", "hello weed", "Seaweed-Color", "red")
	if put.body != `{"name":"a.txt","size":10}` {
		t.Errorf("put: %s", put.body)
	}
	o, err := b.Head(t.Context(), "b", "d/a.txt")
	if err != nil || `"`+o.ETag+`"` != put.header.Get("ETag") || o.Tags["Color"] != "red" || !strings.HasPrefix(o.Headers["Content-Type"], "text/plain") ||
		o.Metadata["mtime"] != "1700000000.25" || o.Metadata["mode"] != "0100600" {
		t.Errorf("object %+v, %v", o, err)
	}
	got := as(200, "GET", "/buckets/b/d/a.txt", "")
	if got.body != "hello weed" || got.header.Get("Seaweed-Color") != "red" || got.header.Get("ETag") != put.header.Get("ETag") ||
		got.header.Get("Last-Modified") != "Tue, 14 Nov 2023 22:13:20 GMT" || got.header.Get("Content-Security-Policy") != "sandbox" {
		t.Errorf("got %+v", got)
	}
	if got := as(206, "GET", "/buckets/b/d/large", "", "Range", "bytes=4194300-4194310"); got.body != large[4194300:4194311] {
		t.Errorf("a range of %d bytes", len(got.body))
	}
	if got := as(200, "GET", "/buckets/b/d/large", ""); got.body != large {
		t.Errorf("%d bytes of a large object", len(got.body))
	}
	var picture bytes.Buffer
	if err := png.Encode(&picture, image.NewRGBA(image.Rect(0, 0, 80, 40))); err != nil {
		t.Fatal(err)
	}
	as(201, "PUT", "/buckets/b/d/p.png", picture.String())
	if c, err := png.DecodeConfig(strings.NewReader(as(200, "GET", "/buckets/b/d/p.png?width=40", "").body)); err != nil || c.Width != 40 {
		t.Errorf("a smaller picture: %+v, %v", c, err)
	}
	as(416, "GET", "/buckets/b/d/a.txt", "", "Range", "bytes=10-")
	as(304, "GET", "/buckets/b/d/a.txt", "", "If-None-Match", put.header.Get("ETag"))
	as(412, "PUT", "/buckets/b/d/a.txt", "no", "If-None-Match", "*")
	as(412, "DELETE", "/buckets/b/d/a.txt", "", "If-Match", `"x"`)
	as(400, "PUT", "/buckets/b/d/a.txt", "no", "Content-MD5", "AAAAAAAAAAAAAAAAAAAAAA==")
	if head := as(200, "HEAD", "/buckets/b/d/a.txt", ""); head.header.Get("Content-Length") != "10" {
		t.Errorf("head %+v", head)
	}
	var e dump.EntryJSON
	if err := json.Unmarshal([]byte(as(200, "GET", "/buckets/b/d/a.txt?metadata=true", "").body), &e); err != nil ||
		e.FileSize != 10 || e.Mode != 0o600 || e.FullPath != "/buckets/b/d/a.txt" || !e.Mtime.Equal(time.Unix(1700000000, 250_000_000)) {
		t.Errorf("entry %+v, %v", e, err)
	}
	as(202, "PUT", "/buckets/b/d/a.txt?tagging", "", "Seaweed-Size", "small")
	as(202, "DELETE", "/buckets/b/d/a.txt?tagging=Color", "")
	if got := as(200, "GET", "/buckets/b/d/a.txt", ""); got.header.Get("Seaweed-Size") != "small" || got.header.Get("Seaweed-Color") != "" {
		t.Errorf("tags: %+v", got.header)
	}
	body, kind := form("f.txt", "in a form")
	as(201, "POST", "/buckets/b/new/", body, "Content-Type", kind)
	if got := as(200, "GET", "/buckets/b/new/f.txt", ""); got.body != "in a form" {
		t.Errorf("got %q", got.body)
	}
	two := "--x\r\nContent-Disposition: form-data; name=a; filename=f1\r\n\r\none\r\n--x\r\nContent-Disposition: form-data; name=b; filename=f2\r\n\r\ntwo\r\n--x--\r\n"
	if got := as(201, "POST", "/buckets/b/forms/", two, "Content-Type", "multipart/form-data; boundary=x"); got.body != `{"files":[{"name":"f1","size":3},{"name":"f2","size":3}]}` {
		t.Errorf("a form of two files: %s", got.body)
	}
	as(200, "GET", "/buckets/b/forms/f2", "")
	as(409, "DELETE", "/buckets/b/new", "")
	as(202, "DELETE", "/buckets/b/new/f.txt", "")
	as(202, "DELETE", "/buckets/b/never", "")
	as(404, "GET", "/buckets/b/new/f.txt", "")
	as(201, "POST", "/buckets/b/empty/", "", "Content-Length", "0")
	as(200, "GET", "/buckets/b/empty/", "")
	as(202, "DELETE", "/buckets/b/empty", "")
	as(404, "GET", "/buckets/b/empty/", "")
	as(409, "DELETE", "/buckets/b", "")
	as(202, "DELETE", "/buckets/b?recursive=true", "")
	if _, err := b.Bucket(t.Context(), "b"); !errors.Is(err, objects.ErrNoBucket) {
		t.Errorf("the bucket: %v", err)
	}
	x.want(201, "PUT", "/buckets/b/file", "of the tree again")
	x.settled(1)
}

// TestNoObjectOperation refuses by name what objects can't do, and changes nothing.
func TestNoObjectOperation(t *testing.T) {
	x, b, as := withBucket(t)
	putObject(t, b, "b", "a", "as it was")
	x.want(201, "PUT", "/file", "in the tree")
	for _, c := range []struct {
		status             int
		method, path, text string
	}{
		{400, "POST", "/buckets/b/a?op=append", "op"},
		{400, "PUT", "/buckets/b/a?ttl=3d", "ttl"},
		{400, "PUT", "/buckets/b/a?offset=4", "offset"},
		{409, "POST", "/buckets/b/x?mv.from=/file", "moved"},
		{409, "POST", "/x?mv.from=/buckets/b/a", "moved"},
		{409, "POST", "/x?mv.from=/buckets/b", "moved"},
		{409, "POST", "/x?mv.from=/buckets", "buckets"},
		{409, "POST", "/x?mv.from=//buckets", "buckets"},
		{409, "POST", "/x?mv%2Efrom=/./buckets/b/a", "moved"},
		{409, "DELETE", "/buckets?recursive=true", "buckets"},
		{409, "PUT", "/buckets/b", "directory"},
		{400, "GET", "/buckets/b/../a", "name"},
	} {
		body := ""
		if c.method == "PUT" {
			body = "other"
		}
		if got := as(c.status, c.method, c.path, body); !strings.Contains(got.body, c.text) {
			t.Errorf("%s %s: %s", c.method, c.path, got.body)
		}
	}
	if got := as(200, "GET", "/buckets/b/a", ""); got.body != "as it was" {
		t.Errorf("got %q", got.body)
	}
	x.settled(2)
}

// TestDeepKeys: who walks through a bucket comes to an end where paths do, and not to an error.
func TestDeepKeys(t *testing.T) {
	_, b, as := withBucket(t)
	putObject(t, b, "b", strings.Repeat("d/", 300), "")
	path := "/buckets/b/"
	for range store.MaxPathDepth - 2 {
		if got := as(200, "GET", path, ""); !strings.Contains(got.body, `"Subdirectories":["d"]`) {
			t.Fatalf("%d levels: %s", strings.Count(path, "/")-1, got.body)
		}
		path += "d/"
	}
	if got := as(200, "GET", path, ""); !strings.Contains(got.body, `"Subdirectories":[]`) {
		t.Errorf("the deepest directory shows what no path leads to: %s", got.body)
	}
}

// TestBucketDirectories lists a bucket page by page. Keys that are no paths are not there, and an object beside a directory of its
// name is.
func TestBucketDirectories(t *testing.T) {
	x, b, as := withBucket(t)
	for _, key := range []string{"a", "a/b", "a/c/d", "a-1", "a.txt", "a//b", "/a", "./a", "a/", strings.Repeat("x", 256), "z/1", "\xff", "n\x00"} {
		putObject(t, b, "b", key, key)
	}
	x.want(201, "PUT", "/buckets/old/file", "in the tree")
	x.want(201, "PUT", "/buckets/zz", "in the tree")
	list := func(path string, limit int, byName bool) (names string) {
		for after := ""; ; {
			var page struct {
				Entries               []dump.EntryJSON
				LastFileName          string
				ShouldDisplayLoadMore bool
			}
			got := as(200, "GET", fmt.Sprintf("%s?limit=%d&lastFileName=%s", path, limit, after), "")
			if err := json.Unmarshal([]byte(got.body), &page); err != nil {
				t.Fatal(err)
			}
			for _, e := range page.Entries {
				after = e.FullPath[strings.LastIndexByte(e.FullPath, '/')+1:]
				names += after
				if e.Mode>>31 == 1 {
					names += "/"
				}
				names += " "
			}
			if !page.ShouldDisplayLoadMore || len(names) > 1000 {
				return strings.TrimSpace(names)
			}
			if !byName {
				after = page.LastFileName
			}
		}
	}
	for limit := 1; limit < 8; limit++ {
		for path, want := range map[string]string{"/buckets/b/": "a a-1 a.txt a/ z/", "/buckets/b/a/": "b c/", "/buckets/": "b/ old/ zz"} {
			if got := list(path, limit, false); got != want {
				t.Errorf("%s in pages of %d: %q, want %q", path, limit, got, want)
			}
		}
	}
	if got := list("/buckets/b/a/", 1, true); got != "b c/" {
		t.Errorf("by the last name: %q", got)
	}
	if got := as(200, "GET", "/buckets/b/?namePattern=a*t", ""); !strings.Contains(got.body, `"Files":[{"name":"a.txt","fid":""}],"Subdirectories":[]`) {
		t.Errorf("by pattern: %s", got.body)
	}
	if got := as(200, "GET", "/buckets/b/a/", "", "Accept", "text/html"); !strings.Contains(got.body, `href="/buckets/b/a/c/"`) {
		t.Errorf("page: %s", got.body)
	}
	if got := as(200, "GET", "/buckets/b/a", ""); got.body != "a" {
		t.Errorf("a beside a/b is %q", got.body)
	}
	if got := x.want(200, "GET", "/", ""); !strings.Contains(got.body, `"Subdirectories":["buckets"]`) {
		t.Errorf("the root: %s", got.body)
	}
}

// TestBucketKeys lets nobody at buckets without a key that may do it, on any way.
func TestBucketKeys(t *testing.T) {
	x, b, _ := withBucket(t)
	if _, err := b.Create(t.Context(), "public", objects.Bucket{}); err != nil {
		t.Fatal(err)
	}
	putObject(t, b, "b", "a", "secret")
	putObject(t, b, "public", "a", "for all")
	x.want(200, "GET", "/buckets/public/a", "")
	for _, c := range []struct {
		key                  string
		get, missing, list   int
		put, buckets, delete int
	}{
		{"", 401, 401, 401, 401, 401, 401},
		{"nobody", 401, 401, 401, 401, 401, 401},
		{"reader", 200, 403, 403, 403, 200, 403},
		{"lister", 403, 403, 200, 403, 200, 403},
		{"admin", 200, 404, 200, 201, 200, 202},
	} {
		var header []string
		if c.key != "" {
			header = key(c.key)
		}
		for _, one := range []struct {
			status             int
			method, path, body string
		}{{c.get, "GET", "/buckets/b/a", ""}, {c.get, "GET", "/buckets/b/a?metadata=true", ""}, {c.missing, "GET", "/buckets/b/x", ""}, {c.list, "GET", "/buckets/b/", ""},
			{c.list, "GET", "/buckets/b/?metadata=true", ""}, {c.put, "PUT", "/buckets/b/new", "x"}, {c.buckets, "GET", "/buckets/", ""},
			{c.delete, "DELETE", "/buckets/b/a", ""}, {c.delete, "DELETE", "/buckets/b?recursive=true", ""}} {
			got := x.want(one.status, one.method, one.path, one.body, header...)
			if (one.status == 401) != (got.header.Get("WWW-Authenticate") != "") || strings.Contains(got.body, "secret\"") {
				t.Errorf("%s: %s %s: %+v", c.key, one.method, one.path, got)
			}
		}
	}
	x.want(403, "PUT", "/buckets/public/a", "x", append(key("admin"), "Sec-Fetch-Site", "cross-site")...)

	y := startWith(t, fakecluster.New(t, 1), newStore(t), func(*Deps) {}) // without keys
	b, err := y.filer.Buckets()
	if err == nil {
		_, err = b.Create(t.Context(), "b", objects.Bucket{})
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := y.want(403, "GET", "/buckets/b/", ""); !strings.Contains(got.body, "-secretFile") {
		t.Error(got.body)
	}
}

// TestToolsNeedKeys: what hands out or takes in all buckets, or names what is in them, takes a key that may do everything. Without
// buckets it takes none.
func TestToolsNeedKeys(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/dir/file", "x")
	tools := []struct{ method, path string }{{"GET", "/.weed/entries"}, {"GET", "/.weed/entries?path=/buckets"}, {"POST", "/.weed/verify"}}
	x.want(200, tools[0].method, tools[0].path, "")
	x.want(200, tools[2].method, tools[2].path, "")
	bucketOf(t, x)
	saved := x.want(200, "GET", "/.weed/entries?path=/buckets/b", "", key("admin")...).body
	if !strings.HasPrefix(saved, `{"S3Bucket":"b","Value"`) || strings.Count(saved, "\n") != 7 {
		t.Errorf("the entries of a bucket: %s", saved)
	}
	for _, tool := range append(tools, struct{ method, path string }{"GET", "/.weed/entries?path=/buckets/b"}) {
		x.want(401, tool.method, tool.path, "")
		x.want(403, tool.method, tool.path, "", key("reader")...)
		x.want(200, tool.method, tool.path, "", key("admin")...)
	}
	x.want(400, "GET", "/.weed/entries?path=/buckets/b/large", "", key("admin")...)
	x.want(200, "GET", "/.weed/entries?path=/dir", "")
	other := start(t)
	other.want(401, "POST", "/.weed/entries", saved)
	if some, err := other.parts.Buckets.HasBuckets(t.Context()); some || err != nil {
		t.Errorf("a bucket was taken in without a key: %v", err)
	}
}

// A path without a slash names the object, if there is one. The directory of the same name stays, also with recursive=true.
func TestDeleteObjectBesideDirectory(t *testing.T) {
	_, b, as := withBucket(t)
	keys := []string{"e", "e/", "e/f", "e0"}
	for _, key := range keys {
		putObject(t, b, "b", key, "x")
	}
	for _, want := range []string{"e/ e/f e0", "e0"} {
		as(202, "DELETE", "/buckets/b/e?recursive=true", "")
		var left []string
		for _, key := range keys {
			if _, err := b.Head(t.Context(), "b", key); err == nil {
				left = append(left, key)
			}
		}
		if got := strings.Join(left, " "); got != want {
			t.Errorf("%q are left, want %q", got, want)
		}
	}
}

func TestObjectTagsOnConditions(t *testing.T) {
	_, b, as := withBucket(t)
	putObject(t, b, "b", "k", "x")
	etag := as(200, "HEAD", "/buckets/b/k", "").header.Get("ETag")
	for _, c := range []struct {
		method, condition, value string
		status, tags             int
	}{
		{"PUT", "If-Match", `"other"`, 412, 0},
		{"PUT", "If-None-Match", "*", 412, 0},
		{"PUT", "If-Match", etag, 202, 1},
		{"DELETE", "If-Match", `"other"`, 412, 1},
		{"DELETE", "If-Match", etag, 202, 0},
	} {
		as(c.status, c.method, "/buckets/b/k?tagging", "", c.condition, c.value, "Seaweed-Color", "red")
		if o, err := b.Head(t.Context(), "b", "k"); err != nil || len(o.Tags) != c.tags {
			t.Errorf("after %+v: %+v, %v", c, o, err)
		}
	}
}
