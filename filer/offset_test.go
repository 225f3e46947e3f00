package filer

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
)

func TestWriteAtAnOffset(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/o", "0123456789", "Seaweed-A", "1")
	etag := x.want(200, "GET", "/o", "").header.Get("ETag")
	x.want(412, "PUT", "/o?offset=4", "no", "If-Match", `"other"`)
	put := x.want(201, "PUT", "/o?offset=4", "XY", "If-Match", etag)
	got := x.want(200, "GET", "/o", "")
	if got.body != "0123XY6789" || got.header.Get("ETag") == etag || got.header.Get("ETag") != put.header.Get("ETag") || got.header.Get("Seaweed-A") != "1" {
		t.Errorf("%q with %v", got.body, got.header)
	}
	if e := x.entry("/o"); e.FileSize != 10 || e.MD5 != nil {
		t.Errorf("%+v", e)
	}
	x.want(206, "GET", "/o", "", "Range", "bytes=3-6")
	if got := x.want(206, "GET", "/o", "", "Range", "bytes=3-6"); got.body != "3XY6" {
		t.Errorf("a range over parts is %q", got.body)
	}

	// Past the end.
	x.want(201, "POST", "/o?offset=12", "Z")
	if got := x.want(200, "GET", "/o", ""); got.body != "0123XY6789\x00\x00Z" {
		t.Errorf("past the end: %q", got.body)
	}
	x.want(201, "PUT", "/o?op=append", "!")
	x.want(201, "PUT", "/o?offset=100", "")
	if got := x.want(200, "GET", "/o", ""); got.body != "0123XY6789\x00\x00Z!" {
		t.Errorf("after an append, and nothing at 100: %q", got.body)
	}
	for _, bad := range []string{"offset=", "offset=-1", "offset=x", "offset=9007199254740993", "offset=1&op=append"} {
		x.want(400, "PUT", "/o?"+bad, "no")
	}

	// A gap costs nothing, however long it is.
	x.want(201, "PUT", "/far?offset=4503599627370496", "end")
	if got := x.want(206, "GET", "/far", "", "Range", "bytes=-5"); got.body != "\x00\x00end" {
		t.Errorf("the end of a long gap is %q", got.body)
	}

	// Blobs stay as long as a byte of them is seen, and are known to who compares.
	x.settled(5)
	if r, _ := x.verify("grace=1ns"); !r.Clean() {
		t.Errorf("verify: %+v", r)
	}
	x.want(201, "PUT", "/o?offset=0", "short")
	if got := x.want(200, "GET", "/o", ""); got.body != "short" {
		t.Errorf("offset=0 does not begin the file anew: %q", got.body)
	}
	x.want(202, "DELETE", "/far", "")
	x.settled(1)
}

// Clients upload large files in parts, in any order and at the same time.
func TestPartsAtTheSameTime(t *testing.T) {
	x := start(t)
	for _, older := range []string{"", random(6 << 20)} {
		content := random(5<<20 + 77)
		if older != "" {
			x.want(201, "PUT", "/big", older)
		}
		const part = 600 << 10
		var group sync.WaitGroup
		begun := make(chan struct{})
		for i := 0; i*part < len(content); i++ {
			group.Go(func() {
				data := content[i*part : min((i+1)*part, len(content))]
				if older != "" && i > 0 {
					<-begun
				}
				body := &told{text: strings.NewReader(data), begun: func() {
					if i == 0 && older != "" {
						for x.parts.Windows.Idle() { // so far the request may only lie in the socket
							runtime.Gosched()
						}
						close(begun)
					}
				}}
				if got := x.do("PUT", fmt.Sprintf("/big?offset=%d", i*part), body); got.status != http.StatusCreated {
					t.Errorf("part %d: %d %s", i, got.status, got.body)
				}
			})
		}
		group.Wait()
		if got := x.want(200, "GET", "/big", ""); got.body != content {
			t.Errorf("of %d bytes in parts %d came back, changed", len(content), len(got.body))
		}
		if value, err := x.store.Find(t.Context(), "/big"); err != nil || value.Value[0] != codecVersion {
			t.Errorf("a file without gaps has layout %d, %v", value.Value[0], err)
		}
	}
	x.settled(9)
}

// told calls begun when the request has been under way for a while: the server reads its second half.
type told struct {
	text  *strings.Reader
	begun func()
	once  sync.Once
}

func (r *told) Read(b []byte) (int, error) {
	if r.text.Len() < int(r.text.Size())/2 {
		r.once.Do(r.begun)
	}
	return r.text.Read(b)
}
