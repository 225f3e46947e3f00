package filer

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"weed/filer/internal/fakecluster"
	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
)

func TestStrangerLearnsNothingByDeleting(t *testing.T) {
	t.Parallel()
	x, b, admin := withBucket(t)
	putObject(t, b, "b", "full/a", "x")
	for _, path := range []string{"full/", "none/", "full", "none", "full/?recursive=true", "none/?recursive=true", ""} {
		x.want(401, "DELETE", "/buckets/b/"+path, "")
		x.want(403, "DELETE", "/buckets/b/"+path, "", key("lister")...)
	}
	admin(409, "DELETE", "/buckets/b/full/", "")
	admin(202, "DELETE", "/buckets/b/none/", "")
}

func TestTagsOfObjectsNeedTheirRight(t *testing.T) {
	t.Parallel()
	x, _, admin := withBucket(t)
	admin(201, "PUT", "/buckets/b/a", "x", "Seaweed-Project", "hidden")
	for _, c := range []struct {
		who, path string
		shown     bool
	}{{"admin", "", true}, {"lister", "", false}, {"admin", "a", true}, {"reader", "a", false}, {"reader", "a?metadata=true", false}} {
		if r := x.want(200, "GET", "/buckets/b/"+c.path, "", key(c.who)...); strings.Contains(fmt.Sprint(r.header, r.body), "Project") != c.shown {
			t.Errorf("%s at %q sees the tag: %v", c.who, c.path, !c.shown)
		}
	}
}

// listOnly are testKeys whose lister may not tag.
type listOnly struct{ testKeys }

func (listOnly) User(accessKey string) auth.User { return untagging{testUser(accessKey)} }

type untagging struct{ testUser }

func (u untagging) May(right auth.Right, path string) bool {
	return right != auth.Tag && u.testUser.May(right, path)
}

func TestListAloneShowsNoTags(t *testing.T) {
	t.Parallel()
	x := startPrepared(t, fakecluster.New(t, 2), newStore(t), func(d *Deps) { d.Keys = listOnly{} }, func(f *Filer) {
		f.backend.cfg.Guard.Trust = trust.New(secret.New(), trust.Required)
	}, func(c *Config) { c.Guard = &httpx.Guard{} })
	x.want(201, "PUT", "/own/a", "x", append(key("admin"), "Seaweed-Project", "hidden")...)
	for _, path := range []string{"/own/", "/own/a?metadata=true"} {
		for who, shown := range map[string]bool{"reader": true, "lister": false} {
			if r := x.want(200, "GET", path, "", key(who)...); strings.Contains(r.body, "Project") != shown || !strings.Contains(r.body, "/own/a") {
				t.Errorf("%s at %s sees %s", who, path, r.body)
			}
		}
	}
}

func TestWhatCannotBeAHeader(t *testing.T) {
	t.Parallel()
	x, b, admin := withBucket(t)
	line := `{"S3Import":{"Bucket":"bkt","Key":%q,"Metadata":{%q:"v"}},"FullPath":"/buckets/bkt/k","Mode":432}` + "\n"
	admin(200, "POST", "/.weed/entries", fmt.Sprintf(line, "", "a"))
	if r := x.do("POST", "/.weed/entries", strings.NewReader(fmt.Sprintf(line, "k", "a\r\nset-cookie")), key("admin")...); !strings.Contains(r.body, "can't be a header") {
		t.Errorf("an import is answered %d %s", r.status, r.body)
	}
	admin(404, "GET", "/buckets/bkt/k", "")
	admin(200, "POST", "/.weed/entries", fmt.Sprintf(line, "k", "a"))
	admin(200, "GET", "/buckets/bkt/k", "")

	stored := &objects.Object{Key: "k", Headers: map[string]string{"Content-Type": "a\x00b", "Content-Encoding": "a\x01"}, Tags: map[string]string{"a\r\nSet-Cookie": "b", "Good": "yes"}}
	if _, err := b.Put(t.Context(), "b", stored, strings.NewReader("x"), 1, objects.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if h := admin(200, "GET", "/buckets/b/k", "").header; h.Get("Set-Cookie")+h.Get("Content-Encoding") != "" || h.Get("Seaweed-Good") != "yes" {
		t.Errorf("the response has %v", h)
	}
}

func TestLinksBehindAProxy(t *testing.T) {
	t.Parallel()
	for trusted, prefix := range map[string]string{"127.0.0.0/8": "/files", "10.0.0.0/8": ""} {
		x := start(t, func(c *Config) { c.Guard = &httpx.Guard{Proxies: httpx.Networks{netip.MustParsePrefix(trusted)}} })
		forwarded := []string{"X-Forwarded-Prefix", "/files"}
		x.want(201, "PUT", "/d/a", "x")
		if page := x.want(200, "GET", "/d/", "", slices.Concat(forwarded, []string{"Accept", "text/html"})...).body; !strings.Contains(page, `href="`+prefix+`/d/a"`) {
			t.Errorf("with %s trusted the page is %s", trusted, page)
		}
		r := x.want(201, "POST", "/.tus/d/b", "", slices.Concat(forwarded, []string{"Tus-Resumable", tusVersion, "Upload-Length", "9"})...)
		if to := r.header.Get("Location"); !strings.HasPrefix(to, prefix+"/.tus/") {
			t.Errorf("with %s trusted an upload is at %s", trusted, to)
		}
	}
}
