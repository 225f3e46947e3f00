package filer

import (
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"testing"

	"weed/filer/internal/dump"
	"weed/filer/internal/fakecluster"
	"weed/filer/internal/tree"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
)

// testUser is the owner of one of testKeys.
type testUser string

func (testKeys) User(accessKey string) auth.User { return testUser(accessKey) }

func (u testUser) Who() string { return string(u) }

func (u testUser) May(right auth.Right, path string) bool {
	for dir, rights := range map[testUser]map[string][]auth.Right{
		"":       {"/public": {auth.Read}},
		"reader": {"/own": {auth.Read, auth.Write, auth.List}, "/shared": {auth.Read}, "/drop": {auth.Write}},
		"lister": {"/": {auth.List, auth.Tag}},
	}[u] {
		if auth.Within(path, dir) && slices.Contains(rights, right) {
			return true
		}
	}
	return u == "admin"
}

// TestRights tries every way to a file with and without the right to it.
func TestRights(t *testing.T) {
	t.Parallel()
	x := startPrepared(t, fakecluster.New(t, 2), newStore(t), func(d *Deps) { d.Keys = testKeys{} }, func(f *Filer) {
		f.backend.cfg.Guard.Trust = trust.New(secret.New(), trust.Required) // only now: the cluster of the tests speaks no TLS
	}, func(c *Config) { c.Guard, c.RedirectOnRead = &httpx.Guard{}, true })
	for _, path := range []string{"/public/a", "/own/a", "/owner/a", "/shared/a", "/drop/a"} {
		x.want(201, "PUT", path, "content", key("admin")...)
	}
	link := tree.Entry{Mode: fs.ModeSymlink | 0o777, Mtime: x.clock.now(), Crtime: x.clock.now(), Extended: map[string]string{linkTag: "/owner"}}
	x.want(200, "POST", "/.weed/entries", string(dump.AppendEntry(nil, "/own/link", &link))+"\n", key("admin")...)
	tus := []string{"Tus-Resumable", tusVersion, "Upload-Length", "9"}
	upload := x.want(201, "POST", "/.tus/owner/b", "", append(key("admin"), tus...)...).header.Get("Location")

	for _, c := range []struct {
		who, request string
		status       int
	}{
		{"", "GET /healthz", 200}, {"", "GET /public/a", 200}, {"", "GET /public/", 401}, {"", "PUT /public/a", 401},
		{"", "GET /own/a", 401}, {"", "HEAD /own/missing", 401}, {"", "DELETE /own/a", 401}, {"", "GET /", 401},
		{"", "GET /metrics", 401}, {"", "GET /.weed/status", 401}, {"", "GET /.weed/entries", 401}, {"", "POST /.tus/own/b", 401},
		{"nobody", "GET /public/a", 401},
		{"reader", "GET /public/a", 200}, {"reader", "GET /own/a", 200}, {"reader", "GET /own/", 200}, {"reader", "PUT /own/d/b", 201},
		{"reader", "GET /owner/a", 403}, {"reader", "GET /owner/missing", 403}, {"reader", "GET /own/%2e%2e/owner/a", 400},
		{"reader", "GET /own/link/a", 403}, {"reader", "GET /own/link/", 403}, {"reader", "GET /own/link/a?metadata=true", 403},
		{"reader", "GET /shared/", 403}, {"reader", "GET /drop/a", 403}, {"reader", "GET /drop/a?metadata=true", 403},
		{"reader", "PUT /shared/a?tagging", 403}, {"reader", "DELETE /shared?recursive=true", 403}, {"reader", "POST /shared/", 403},
		{"reader", "POST /own/c?cp.from=/shared/a", 204}, {"reader", "POST /own/e?cp.from=/owner/a", 403},
		{"reader", "POST /own/e?mv.from=/shared/a", 403}, {"reader", "POST /own/e?mv.from=/drop/a", 403},
		{"reader", "POST /shared/e?mv.from=/own/c", 403}, {"reader", "POST /drop/e?mv.from=/own/c", 204},
		{"reader", "POST /.tus/own/t", 201}, {"reader", "POST /.tus/shared/t", 403}, {"reader", "DELETE " + upload, 403},
		{"reader", "POST /.weed/conf", 403}, {"reader", "GET /.weed/entries", 403}, {"reader", "POST /.weed/verify", 403},
		{"lister", "GET /own/", 200}, {"lister", "GET /own/a", 403}, {"lister", "DELETE /own/a?tagging", 202},
		{"lister", "DELETE /own/a", 403}, {"lister", "POST /own/e?tagging&mv.from=/own/a", 403},
		{"admin", "GET /own/link/a", 302}, {"admin", "GET /metrics", 200},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		var header []string
		if c.who != "" {
			header = key(c.who)
		}
		if strings.HasPrefix(path, tusRoot) {
			header = append(header, tus...)
		}
		if got := x.do(method, path, nil, header...); got.status != c.status {
			t.Errorf("%q, %s: %d %s, want %d", c.who, c.request, got.status, got.body, c.status)
		}
	}
	// Rights come before conditions, which would say whether a file is there.
	x.want(403, http.MethodPut, "/owner/a", "x", append(key("reader"), "If-None-Match", "*", "Expect", "100-continue")...)
	if got := x.want(200, "GET", "/own/a", "", "Authorization", "Bearer reader:s3cret"); got.header.Get("Content-Security-Policy") != "sandbox" {
		t.Error("a script in a file could use the password of its reader")
	}
	for _, path := range []string{"/own/", "/own/a?metadata=true"} {
		for who, hidden := range map[string]bool{"reader": true, "admin": false} {
			if body := x.want(200, "GET", path, "", key(who)...).body; strings.Contains(body, `"file_id":""`) != hidden || !strings.Contains(body, `"FileSize":7`) {
				t.Errorf("%s sees %s", who, body)
			}
		}
	}
}
