package filer

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"weed/filer/internal/buckets"
)

func TestLinks(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/dir/file", "content")
	var lines strings.Builder
	for path, target := range map[string]string{
		"/l/file": "../dir/file", "/l/abs": "/dir/file", "/l/dir": "../dir", "/l/again": "dir/file", "/l/up": "../../../dir/file",
		"/l/nowhere": "x", "/l/loop": "loop", "/l/own": "/.weed/status",
	} {
		fmt.Fprintf(&lines, `{"FullPath":%q,"Mode":%d,"Extended":{%q:%q}}`+"\n", path, 1<<27|0o777, linkTag, base64.StdEncoding.EncodeToString([]byte(target)))
	}
	if got := x.want(200, "POST", "/.weed/entries", lines.String()); !strings.Contains(got.body, `"failed":0`) {
		t.Fatal(got.body)
	}
	for path, want := range map[string]string{
		"/l/file": "content", "/l/abs": "content", "/l/dir/file": "content", "/l/again": "content", "/l/up": "content",
		"/l/dir/": `"name":"file"`, "/l/file?metadata=true": `"FullPath":"/l/file"`,
	} {
		if got := x.want(200, "GET", path, ""); !strings.Contains(got.body, want) {
			t.Errorf("%s: got %s, want %s", path, got.body, want)
		}
	}
	for _, path := range []string{"/l/nowhere", "/l/loop", "/l/own", "/l/dir/other", "/l/abs/below", "/nowhere/at/all"} {
		x.want(404, "GET", path, "")
	}
	x.want(202, "DELETE", "/l/file", "")
	x.want(200, "GET", "/dir/file", "")
}

// TestLinksIntoBuckets: a link is no way around the keys of a bucket, in which files of the tree lie while it is made.
func TestLinksIntoBuckets(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/buckets/b/secret", "content")
	var lines strings.Builder
	for path, target := range map[string]string{"/file": "/buckets/b/secret", "/dir": "buckets/b", "/all": "/buckets", "/top": "/"} {
		fmt.Fprintf(&lines, `{"FullPath":%q,"Mode":%d,"Extended":{%q:%q}}`+"\n", path, 1<<27|0o777, linkTag, base64.StdEncoding.EncodeToString([]byte(target)))
	}
	x.want(200, "POST", "/.weed/entries", lines.String())
	paths := []string{"/file", "/dir/", "/dir/secret", "/all/", "/all/b/secret", "/top/buckets/b/secret"}
	for _, path := range paths {
		x.want(200, "GET", path, "")
	}
	s3, err := x.filer.Buckets()
	if err == nil {
		err = s3.BeginConversion(t.Context(), "b", buckets.DefaultOwner)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		x.want(404, "GET", path, "")
	}
}
