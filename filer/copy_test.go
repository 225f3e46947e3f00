package filer

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"weed/filer/internal/fakecluster"
)

func TestCopy(t *testing.T) {
	x := start(t)
	content := random(2<<20 + 5)
	x.want(201, "PUT", "/src?mode=600&ts=1700000000", content, "Content-Type", "image/x-own", "Seaweed-A", "1", "Cache-Control", "no-cache")
	was := x.want(200, "GET", "/src", "").header
	x.want(204, "POST", "/deep/dst?cp.from=/src", "")
	got := x.want(200, "GET", "/deep/dst", "")
	for _, name := range []string{"ETag", "Last-Modified", "Content-Type", "Seaweed-A", "Cache-Control"} {
		if got.header.Get(name) != was.Get(name) {
			t.Errorf("%s: %q instead of %q", name, got.header.Get(name), was.Get(name))
		}
	}
	if e := x.entry("/deep/dst"); got.body != content || e.Mode != 0o600 {
		t.Errorf("%d bytes with mode %o", len(got.body), e.Mode)
	}
	x.want(204, "POST", "/deep/?cp.from=/src&mode=644", "", "Seaweed-A", "2")
	if e := x.entry("/deep/src"); e.Mode != 0o644 || string(e.Extended["Seaweed-A"]) != "2" {
		t.Errorf("%+v", e)
	}

	// Nothing is replaced, and what fails leaves nothing.
	x.want(201, "PUT", "/there", "there")
	for path, status := range map[string]int{"/there?cp.from=/src": 409, "/src?cp.from=/src": 409, "/deep?cp.from=/src": 409, "/new?cp.from=/none": 404,
		"/new?cp.from=/deep": 400, "/new?cp.from=x": 400, "/there/x?cp.from=/src": 409, "/new?cp.from=/src&op=append": 400, "/.weed/x?cp.from=/src": 400} {
		x.want(status, "POST", path, "")
	}
	x.want(400, "PUT", "/new?cp.from=/src", "")
	x.want(412, "POST", "/new?cp.from=/src", "", "If-Match", "*")
	if got := x.want(200, "GET", "/there", ""); got.body != "there" {
		t.Errorf("a copy has replaced a file by %d bytes", len(got.body))
	}
	x.settled(10)

	// Neither hurts the other.
	x.want(202, "DELETE", "/src", "")
	x.settled(7)
	if got := x.want(200, "GET", "/deep/dst", ""); got.body != content {
		t.Error("a copy has changed when the file was deleted")
	}
}

func TestCopyOfOddFiles(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/empty", "")
	x.want(201, "PUT", "/gap?offset=4503599627370496", "end")
	x.want(201, "PUT", "/parts", "0123456789")
	x.want(201, "PUT", "/parts?offset=4", "XY")
	x.want(201, "PUT", "/short?ttl=3m", "short")
	for _, name := range []string{"empty", "parts", "short"} {
		x.want(204, "POST", "/copy/"+name+"?cp.from=/"+name, "")
		a, b := x.want(200, "GET", "/"+name, ""), x.want(200, "GET", "/copy/"+name, "")
		if a.body != b.body || name != "parts" && a.header.Get("ETag") != b.header.Get("ETag") {
			t.Errorf("%s: %q became %q with %v", name, a.body, b.body, b.header)
		}
	}
	x.want(204, "POST", "/copy/gap?cp.from=/gap", "")
	if got := x.want(206, "GET", "/copy/gap", "", "Range", "bytes=-5"); got.body != "\x00\x00end" {
		t.Errorf("a file with a gap became %q", got.body)
	}
	x.clock.pass(4 * time.Minute)
	x.want(404, "GET", "/copy/short", "")

	// A source that can't be read is no fault of the client's, and is no copy.
	x.cluster.Each(func(v *fakecluster.VolumeServer) { clear(v.Blobs) })
	x.want(500, "POST", "/broken?cp.from=/parts", "")
	x.want(404, "GET", "/broken", "")
}

// several returns a form with a field and some files.
func several(files ...string) (body, kind string) {
	var b strings.Builder
	b.WriteString("--XX\r\nContent-Disposition: form-data; name=\"note\"\r\n\r\nfilename\r\n")
	for i := 0; i < len(files); i += 2 {
		b.WriteString("--XX\r\nContent-Disposition: form-data; name=\"f\"; filename=\"" + files[i] + "\"\r\n\r\n" + files[i+1] + "\r\n")
	}
	return b.String() + "--XX--\r\n", "multipart/form-data; boundary=XX"
}

func TestFormsWithSeveralFiles(t *testing.T) {
	x := start(t)
	large := random(1<<20 + 1)
	for _, second := range []string{"two", large} {
		body, kind := several("1", "one", "2", second, "3", "")
		got := x.want(201, "POST", "/dir/", body, "Content-Type", kind)
		if !strings.HasPrefix(got.body, `{"files":[{"name":"1","size":3},{"name":"2","size":`) || !strings.HasSuffix(got.body, `,{"name":"3","size":0}]}`) {
			t.Errorf("the answer is %s", got.body)
		}
		if one, two := x.want(200, "GET", "/dir/1", ""), x.want(200, "GET", "/dir/2", ""); one.body != "one" || two.body != second {
			t.Errorf("%q and %d bytes are stored", one.body, len(two.body))
		}
		x.want(400, "POST", "/one", body, "Content-Type", kind)
		x.want(404, "GET", "/one", "")
	}
	body, kind := several("1", "only")
	if got := x.want(201, "POST", "/dir/", body, "Content-Type", kind); got.body != `{"name":"1","size":4}` || got.header.Get("ETag") == "" {
		t.Errorf("one file: %s", got.body)
	}

	// When one fails, the answer says which are there.
	x.want(201, "POST", "/dir/taken/", "")
	for _, name := range []string{"taken", "a", ".."} {
		body, kind = several("a", "new", name, "no", "z", "no")
		got := x.do(http.MethodPost, "/dir/", strings.NewReader(body), "Content-Type", kind)
		if got.status < 400 || !strings.Contains(got.body, `"error":"`+name) && name != ".." || !strings.HasSuffix(got.body, `"files":[{"name":"a","size":3}]}`) ||
			strings.Contains(got.body, "stored: "+name+":") {
			t.Errorf("%s: %d %s", name, got.status, got.body)
		}
	}
	x.want(200, "GET", "/dir/a", "")
	x.want(404, "GET", "/dir/z", "")
	x.settled(4)
}
