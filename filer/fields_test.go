package filer

import (
	"mime"
	"net/url"
	"strings"
	"testing"

	"weed/filer/internal/httpapi"
)

func TestFieldsThatAreKept(t *testing.T) {
	x := start(t)
	kept := []string{"Cache-Control", "max-age=60", "Expires", "Thu, 01 Dec 1994 16:00:00 GMT", "Content-Language", "de",
		"Content-Disposition", `attachment; filename="bill.pdf"`, "Seaweed-Owner", "me"}
	x.want(201, "PUT", "/a", "x", kept...)
	x.want(202, "DELETE", "/a?tagging", "")
	h := x.want(200, "GET", "/a", "").header
	for i := 0; i < len(kept)-2; i += 2 {
		if got := h.Get(kept[i]); got != kept[i+1] {
			t.Errorf("%s: %q, want %q", kept[i], got, kept[i+1])
		}
	}
	if h.Get("Seaweed-Owner") != "" {
		t.Error("a tag is there after all were deleted")
	}
	if h := x.want(304, "GET", "/a", "", "If-None-Match", h.Get("ETag")).header; h.Get("Cache-Control") != "max-age=60" {
		t.Errorf("a 304 has %v", h)
	}
	if h := x.want(200, "GET", "/a?dl=1", "").header.Get("Content-Disposition"); h != `attachment; filename="a"` {
		t.Errorf("dl=1: %s", h)
	}

	// Those of another upload take their place, and a form's own field says nothing about the file.
	x.want(201, "PUT", "/a", "y", "Content-Disposition", `form-data; name="file"; filename="b"`)
	if h := x.want(200, "GET", "/a", "").header; h.Get("Cache-Control") != "" || h.Get("Content-Disposition") != `inline; filename="a"` {
		t.Errorf("after another upload: %v", h)
	}
}

func TestNamesSurviveInFields(t *testing.T) {
	x := start(t)
	for _, name := range []string{"é@b=c.txt", "plain.txt", `q"uote é;x.txt`, "日本&$+'*%41.txt"} {
		x.want(201, "PUT", "/up/", name, "Content-Disposition", "attachment; filename*="+string(httpapi.AppendExtValue(nil, name)))
		x.want(202, "DELETE", "/up/"+url.PathEscape(name), "")
		body, kind := form(name, name)
		x.want(201, "POST", "/form/", strings.ReplaceAll(body, "\r\nContent-Type: application/octet-stream", ""), "Content-Type", kind)
		got := x.want(200, "GET", "/form/"+url.PathEscape(name), "")
		_, params, err := mime.ParseMediaType(got.header.Get("Content-Disposition"))
		if err != nil || params["filename"] != name || got.body != name {
			t.Errorf("%q came back as %q in %s, %v", name, params["filename"], got.header.Get("Content-Disposition"), err)
		}
	}
}

func TestRefusedParameters(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/a?ignored=1&fsync=true&saveInside=false", "first")
	for _, c := range [][3]string{{"DELETE", "/a?skipChunkDeletion=true", "skipChunkDeletion"}, {"PUT", "/a?saveInside=true", "saveInside"},
		{"POST", "/a?disk=ssd", "disk"}, {"POST", "/b?mv.from=/a&disk=ssd", "disk"}} {
		if got := x.want(400, c[0], c[1], "second"); !strings.Contains(got.body, c[2]) {
			t.Errorf("%s %s: %s", c[0], c[1], got.body)
		}
	}
	if got := x.want(200, "GET", "/a", ""); got.body != "first" {
		t.Errorf("a request that was refused left %q", got.body)
	}
}

func TestRequestsThatWouldBeMisread(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/f", "content", "Seaweed-A", "1")
	x.want(400, "POST", "/f", "", "Tus-Resumable", "1.0.0", "Upload-Length", "6")
	x.want(412, "PUT", "/f?tagging", "", "Seaweed-A", "2", "If-Match", `"other"`)
	x.want(412, "DELETE", "/f?tagging", "", "If-Match", `"other"`)
	for _, size := range []int{1, 100 << 10} { // read as a whole, and as it comes
		form := "--a\r\nContent-Disposition: form-data; name=\"f\"\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n" +
			"--b\r\nContent-Disposition: attachment; filename=\"1\"\r\n\r\n" + random(size) + "\r\n--b--\r\n\r\n--a--\r\n"
		x.want(400, "POST", "/f", form, "Content-Type", "multipart/form-data; boundary=a")
	}
	if got := x.want(200, "GET", "/f", ""); got.body != "content" || got.header.Get("Seaweed-A") != "1" {
		t.Errorf("%q with %v", got.body, got.header)
	}
}
