package filer

import (
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// tus does a request of the protocol; header are names and values in turn.
func (x *fixture) tus(status int, method, path, body string, header ...string) reply {
	x.t.Helper()
	if method == "PATCH" {
		header = append(header, "Content-Type", tusType)
	}
	return x.want(status, method, path, body, append(header, "Tus-Resumable", "1.0.0")...)
}

func coded(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func TestResumableUpload(t *testing.T) {
	x := start(t)
	content := random(2<<20 + 7)
	length := fmt.Sprint(len(content))
	if h := x.want(204, "OPTIONS", "/.tus/", "").header; h.Get("Tus-Version") != "1.0.0" || !strings.Contains(h.Get("Tus-Extension"), "termination") {
		t.Errorf("options: %v", h)
	}
	x.want(201, "PUT", "/in/é film", "older")
	meta := "filename " + coded("é film") + ",filetype " + coded("video/x-own") + ",more"
	made := x.tus(201, "POST", "/.tus/in/", "", "Upload-Length", length, "Upload-Metadata", meta, "Seaweed-A", "1")
	at := made.header.Get("Location")
	if made.header.Get("Upload-Expires") == "" || made.header.Get("Upload-Offset") != "0" {
		t.Errorf("create: %v", made.header)
	}
	x.tus(204, "PATCH", at, content[:1<<20+1], "Upload-Offset", "0")
	x.tus(409, "PATCH", at, "x", "Upload-Offset", "0")
	x.tus(413, "PATCH", at, content, "Upload-Offset", "1048577")
	x.want(415, "PATCH", at, "x", "Upload-Offset", "1048577", "Tus-Resumable", "1.0.0")
	x.tus(400, "PATCH", at, "x")
	h := x.tus(200, "HEAD", at, "").header
	if h.Get("Upload-Offset") != "1048577" || h.Get("Upload-Length") != length || h.Get("Upload-Metadata") != meta || h.Get("Cache-Control") != "no-store" {
		t.Errorf("head: %v", h)
	}
	if got := x.want(200, "GET", "/in/%C3%A9%20film", ""); got.body != "older" {
		t.Error("an upload is seen before it is complete")
	}
	if got := x.want(200, "GET", "/", ""); strings.Contains(got.body, ".weed") {
		t.Errorf("open uploads are listed: %s", got.body)
	}

	// Another filer on the same store goes on.
	y := startOn(t, x.cluster, x.store, func(c *Config) { c.Alone = false })
	if h := y.tus(204, "PATCH", at, content[1<<20+1:], "Upload-Offset", "1048577").header; h.Get("Upload-Offset") != length {
		t.Errorf("the last part: %v", h)
	}
	got := x.want(200, "GET", "/in/%C3%A9%20film", "")
	if got.body != content || got.header.Get("Content-Type") != "video/x-own" || got.header.Get("Seaweed-A") != "1" {
		t.Errorf("%d bytes with %v", len(got.body), got.header)
	}
	if e := x.entry("/in/%C3%A9%20film"); len(e.Extended) != 1 || e.Expires != 0 {
		t.Errorf("the file has %v and expires at %d", e.Extended, e.Expires)
	}

	// A client that did not hear of the end asks, and may forget the upload.
	if h := x.tus(200, "HEAD", at, "").header; h.Get("Upload-Offset") != length {
		t.Errorf("after the end: %v", h)
	}
	x.tus(409, "PATCH", at, "x", "Upload-Offset", "0")
	x.tus(204, "DELETE", at, "")
	x.tus(404, "HEAD", at, "")
	x.settled(len(x.entry("/in/%C3%A9%20film").Chunks))
}

func TestResumableUploadsThatEndEarly(t *testing.T) {
	x := start(t, func(c *Config) { c.ExpireEvery = 10 * time.Millisecond })
	create := func(path string, length int, header ...string) string {
		t.Helper()
		return x.tus(201, "POST", "/.tus"+path, "", append(header, "Upload-Length", fmt.Sprint(length))...).header.Get("Location")
	}
	// What came before the connection broke stays.
	content := random(1<<20 + 1<<19)
	at := create("/broken", len(content))
	body := io.MultiReader(strings.NewReader(content[:1<<20+9]), errReader{})
	_ = x.do("PATCH", at, body, "Tus-Resumable", "1.0.0", "Upload-Offset", "0", "Content-Type", tusType, "Content-Length", fmt.Sprint(len(content)))
	var offset int
	waitFor(t, "what came of a body that broke off is kept", func() error {
		if fmt.Sscan(x.tus(200, "HEAD", at, "").header.Get("Upload-Offset"), &offset); offset == 0 {
			return errors.New("nothing is there")
		}
		return nil
	})
	x.tus(204, "PATCH", at, content[offset:], "Upload-Offset", fmt.Sprint(offset))
	if got := x.want(200, "GET", "/broken", ""); got.body != content {
		t.Errorf("a resumed upload became %d bytes", len(got.body))
	}

	// Checksums are compared before anything counts.
	sum := sha1.Sum([]byte("right"))
	at = create("/sum", 5)
	x.tus(460, "PATCH", at, "wrong", "Upload-Offset", "0", "Upload-Checksum", "sha1 "+coded(string(sum[:])))
	x.tus(400, "PATCH", at, "right", "Upload-Offset", "0", "Upload-Checksum", "crc9 AAAA")
	x.tus(204, "PATCH", at, "right", "Upload-Offset", "0", "Upload-Checksum", "sha1 "+coded(string(sum[:])))
	if got := x.want(200, "GET", "/sum", ""); got.body != "right" {
		t.Errorf("the file is %q", got.body)
	}

	// A file that comes with its creation, and one that is empty.
	x.tus(201, "POST", "/.tus/once?mode=600", "once", "Upload-Length", "4", "Content-Type", tusType)
	create("/empty", 0)
	if e := x.entry("/once"); x.want(200, "GET", "/once", "").body != "once" || e.Mode != 0o600 || x.want(200, "GET", "/empty", "").body != "" {
		t.Errorf("%+v", e)
	}

	// Where something is in the way at the end, nobody is told that the file is there.
	at = create("/late", 4)
	x.want(201, "POST", "/late/", "")
	x.tus(409, "PATCH", at, "late", "Upload-Offset", "0")
	if got := x.do("HEAD", at, nil, "Tus-Resumable", "1.0.0"); got.status != 409 {
		t.Errorf("an upload that is no file is told %d", got.status)
	}
	x.want(202, "DELETE", "/late", "")
	x.tus(200, "HEAD", at, "")
	if got := x.want(200, "GET", "/late", ""); got.body != "late" {
		t.Errorf("the file is %q", got.body)
	}

	for _, bad := range []struct {
		path   string
		status int
		header []string
	}{
		{"/x", 400, nil}, {"/x", 400, []string{"Upload-Length", "-1"}}, {"/x/", 400, []string{"Upload-Length", "1"}}, {"", 400, []string{"Upload-Length", "1"}},
		{"/.weed/x", 400, []string{"Upload-Length", "1"}}, {"/x?op=append", 400, []string{"Upload-Length", "1"}},
		{"/x", 400, []string{"Upload-Length", "1", "Upload-Metadata", "filename ?"}}, {"/x", 413, []string{"Upload-Length", "9007199254740992"}},
	} {
		x.tus(bad.status, "POST", "/.tus"+bad.path, "", bad.header...)
	}
	x.want(412, "POST", "/.tus/x", "", "Tus-Resumable", "0.2.0")
	if got := x.tus(400, "POST", "/.tus/x", "x", "Upload-Length", "1", "Content-Type", tusType, "Upload-Concat", "partial"); !strings.Contains(got.body, "Upload-Concat") {
		t.Errorf("a part of parallel uploads: %s", got.body)
	}
	x.want(404, "GET", "/x", "")

	// Nothing is left of what was given up or forgotten.
	files := 0
	for _, name := range []string{"/broken", "/sum", "/once", "/late"} {
		files += len(x.entry(name).Chunks)
	}
	at = create("/ended", 9)
	x.tus(204, "PATCH", at, "part", "Upload-Offset", "0")
	x.tus(204, "DELETE", at, "")
	at = create("/forgotten", 9)
	x.tus(204, "PATCH", at, "part", "Upload-Offset", "0")
	x.clock.pass(8 * 24 * time.Hour)
	x.tus(404, "PATCH", at, "part", "Upload-Offset", "4")
	x.settled(files)
}

type errReader struct{}

func (errReader) Read([]byte) (int, error) { return 0, errors.New("broken off") }

// TestResumableUploadsHaveTheirTime makes sure that no file is told to be there whose first parts have expired.
func TestResumableUploadsHaveTheirTime(t *testing.T) {
	x := start(t)
	rules := func(rules string) {
		t.Helper()
		var version int
		if _, err := fmt.Sscanf(x.want(200, "GET", "/.weed/conf", "").body, `{"version":%d`, &version); err != nil {
			t.Fatal(err)
		}
		x.want(200, "POST", "/.weed/conf", fmt.Sprintf(`{"version":%d,"rules":[%s]}`, version, rules))
	}
	rules(`{"prefix":"/hour/","ttl":"1h"}`)
	for _, path := range []string{"/late?ttl=1h", "/hour/late"} {
		begun := x.clock.now()
		made := x.tus(201, "POST", "/.tus"+path, "", "Upload-Length", "8").header
		at, until := made.Get("Location"), begun.Add(time.Hour).UTC().Format(http.TimeFormat)
		x.clock.pass(50 * time.Minute)
		part := x.tus(204, "PATCH", at, "part", "Upload-Offset", "0").header
		if made.Get("Upload-Expires") != until || part.Get("Upload-Expires") != until {
			t.Errorf("%s: %v, then %v, want %s", path, made, part, until)
		}
		x.clock.pass(11 * time.Minute)
		x.tus(404, "PATCH", at, "late", "Upload-Offset", "4")
		x.tus(404, "HEAD", at, "")
	}

	// The parts that are there have a time to live, and so has the file, though the rule is gone.
	at := x.tus(201, "POST", "/.tus/hour/file", "part", "Upload-Length", "8", "Content-Type", tusType).header.Get("Location")
	rules("")
	x.tus(204, "PATCH", at, "part", "Upload-Offset", "4")
	if e := x.entry("/hour/file"); e.TTLSec != 3600 {
		t.Errorf("the file has %d seconds to live", e.TTLSec)
	}
}
