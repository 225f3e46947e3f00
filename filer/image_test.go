package filer

import (
	"bytes"
	"image"
	"image/png"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestResize: pictures come smaller than they are, also those of several chunks; other files as they are.
func TestResize(t *testing.T) {
	x := start(t)
	m := image.NewRGBA(image.Rect(0, 0, 800, 400))
	noise := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // a picture that can't be compressed
	for i := range m.Pix {
		m.Pix[i] = byte(noise.Uint32() | uint32(i%4/3)*255)
	}
	var file bytes.Buffer
	if err := png.Encode(&file, m); err != nil {
		t.Fatal(err)
	}
	x.want(201, "PUT", "/a.png?maxMB=1", file.String())
	whole := x.want(200, "GET", "/a.png", "")
	small := x.want(200, "GET", "/a.png?width=40", "")
	c, err := png.DecodeConfig(strings.NewReader(small.body))
	if err != nil || c.Width != 40 || c.Height != 20 || small.header.Get("Content-Type") != "image/png" {
		t.Fatalf("%+v, %v, %v", c, err, small.header)
	}
	etag := small.header.Get("ETag")
	if etag == whole.header.Get("ETag") {
		t.Error("both have one ETag")
	}
	x.want(304, "GET", "/a.png?width=40", "", "If-None-Match", etag)
	x.want(412, "GET", "/a.png?width=40", "", "If-Match", whole.header.Get("ETag"))
	if part := x.want(206, "GET", "/a.png?width=40", "", "Range", "bytes=1-3"); part.body != "PNG" {
		t.Errorf("%q", part.body)
	}
	if got := x.want(200, "GET", "/a.png?width=9000", ""); got.body != file.String() {
		t.Error("a picture that is small enough was changed")
	}
	x.want(400, "GET", "/a.png?width=x", "")
	x.want(201, "PUT", "/a.txt", "text")
	if got := x.want(200, "GET", "/a.txt?width=x&mode=y", ""); got.body != "text" {
		t.Errorf("%q", got.body)
	}
	if held := x.parts.Images.Claimed(); held != 0 {
		t.Errorf("%d bytes are still claimed", held)
	}
}
