//go:build integration

package testcluster

import (
	"fmt"
	"html"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// consoleStore is a whole store with the bucket photos, and an administrator at its console.
type consoleStore struct {
	*visitor
	filer, gateway string
}

func startConsoleStore(t *testing.T) consoleStore {
	t.Parallel()
	filer := FreeAddr(t)
	_, filerPort, _ := net.SplitHostPort(filer)
	gateway, ids := FreeAddr(t), filepath.Join(t.TempDir(), "identities.json")
	_, s3Port, _ := net.SplitHostPort(gateway)
	if err := os.WriteFile(ids, []byte(`{"identities": [{"name": "t", "actions": ["Admin"], "credentials": [{"accessKey": "TESTER", "secretKey": "secret"}]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	c := New(t)
	m, _ := c.StartServer("-filer", "-filer.port="+filerPort, "-s3", "-s3.port="+s3Port, "-s3.config="+ids, "-s3.buckets=photos")
	c.WaitWritable()
	waitShown(t, m, "/ui/servers", "4 servers")
	WaitFor(t, "the gateway is ready", func() error { return Do("GET", "http://"+gateway+"/readyz", "").Want(200) })
	return consoleStore{logInAt(t, m, "TESTER", "secret"), filer, gateway}
}

// follow returns what is at the end of some links, which it finds by their texts.
func (v *visitor) follow(path string, texts ...string) string {
	v.t.Helper()
	page := string(Do("GET", v.m.URL(path), "", v.cookie).Body)
	if len(texts) == 0 {
		return page
	}
	link := regexp.MustCompile(`href="([^"]*)">` + regexp.QuoteMeta(texts[0]) + `</a>`).FindStringSubmatch(page)
	if link == nil {
		v.t.Fatalf("no link %q in %s", texts[0], page)
	}
	return v.follow(html.UnescapeString(link[1]), texts[1:]...)
}

func TestConsoleShowsAllKeys(t *testing.T) {
	s, long := startConsoleStore(t), strings.Repeat("n", 300)
	ways := map[string][]string{
		"a/b": {"a/", "b", "Download"}, "a//b": {"a/", "(no name)/", "b", "Download"}, "a/": {"a/", "(no name)"},
		"/a": {"(no name)/", "a", "Download"}, "../c": {"../", "c", "Download"}, ".": {".", "Download"}, long: {long, "Download"},
	}
	for key := range ways {
		askSigned(t, "PUT", s.gateway, "/photos/"+key, key)
	}
	const top = "/ui/files?path=/buckets/photos/"
	for key, way := range ways {
		if got := s.follow(top, way...); got != key {
			t.Errorf("%q: %s", key, got)
		}
		if key == "a/" { // under Buckets it has a page, like every object
			way = append(way, "Download")
		}
		if got := s.follow("/ui/objects?bucket=photos", way...); got != key {
			t.Errorf("%q under Buckets: %s", key, got)
		}
	}
	for key, want := range map[string]bool{"a/b": true, "a/": true, "a//b": false, "a//": false, "/": false, "./": false} {
		if strings.Contains(s.follow(top+key), "Delete") != want {
			t.Errorf("%q can be deleted: want %v", key, want)
		}
	}
	waitShown(t, s.m, "/ui/buckets", `>7</td><td data-head="Size" class="number">316 B<`, s.cookie)
	waitShown(t, s.m, top, "<b>316 B</b>", s.cookie)
	for _, page := range []string{"keys", "object", "size"} {
		if err := Do("GET", "http://"+s.filer+"/.weed/bucket/"+page+"?bucket=photos&key=a//b", "").Want(401); err != nil {
			t.Error(err)
		}
	}

	for i := range 2100 {
		askSigned(t, "PUT", s.gateway, fmt.Sprintf("/photos/many/%04d", i), "")
	}
	s.follow(top, "many/", "More names", "2099")
	waitShown(t, s.m, "/ui/buckets", ">2,107<", s.cookie)
	s.follow("/ui/buckets", "photos", "many/", "More objects", "2099")
	s.follow("/ui/objects?bucket=photos&prefix=many/&q=209", "2099")

	if err := Do("PUT", "http://"+s.filer+"/buckets/No_Bucket/a", "plain").Want(201); err != nil {
		t.Fatal(err)
	}
	if got := s.follow("/ui/files?path=/buckets/", "No_Bucket/", "a", "Download"); got != "plain" {
		t.Error(got)
	}
}

func TestConsoleDownloadsRanges(t *testing.T) {
	s := startConsoleStore(t)
	const whole = "0123456789"
	askSigned(t, "PUT", s.gateway, "/photos/a//b.html", whole)
	WaitFor(t, "a file is stored", func() error { return Do("PUT", "http://"+s.filer+"/a.html", whole).Want(201) })
	for _, path := range []string{"content?path=/a.html", "content?path=/buckets/photos/a//b.html", "data?bucket=photos&key=a//b.html"} {
		content := s.m.URL("/ui/" + path)
		etag := Do("GET", content, "", s.cookie).Header.Get("ETag")
		for _, c := range []struct{ ranges, ifRange, want string }{
			{"4-", etag, "206 bytes 4-9/10 456789"}, {"-2", etag, "206 bytes 8-9/10 89"},
			{"4-", `"replaced"`, "200  " + whole}, {"0-1,8-9", etag, "200  " + whole},
		} {
			a := Do("GET", content, "", s.cookie, "Range: bytes="+c.ranges, "If-Range: "+c.ifRange)
			got := fmt.Sprintf("%d %s %s", a.Status, a.Header.Get("Content-Range"), a.Body)
			if got != c.want || etag == "" || a.Header.Get("Content-Type") != "application/octet-stream" {
				t.Errorf("%s, %v: %s, %v", path, c, got, a.Header)
			}
		}
		if err := Do("GET", content, "", s.cookie, "Range: bytes=10-").Want(416); err != nil {
			t.Error(err)
		}
	}
}

func TestConsoleIsLinked(t *testing.T) {
	s := startConsoleStore(t)
	browser := []string{"Accept: text/html", "User-Agent: Mozilla/5.0"}
	if a := Do("GET", "http://"+s.filer+"/", "", browser...); !strings.Contains(string(a.Body), `action="/.weed/console"`) {
		t.Error(a.Err())
	}
	for from, to := range map[string]string{s.filer + "/.weed/console": s.m.Addr, Typed(s.gateway) + "/": Typed(s.m.Addr)} {
		if a := Do("GET", "http://"+from, "", browser...); a.Status != 302 || a.Header.Get("Location") != "http://"+to+"/ui/" {
			t.Error(a.Err(), a.Header)
		}
	}
	for _, a := range []Answer{Do("GET", "http://"+s.gateway+"/", ""), Do("GET", "http://"+s.gateway+"/photos", "", browser...)} {
		if err := a.Want(403); err != nil {
			t.Error(err)
		}
	}
}
