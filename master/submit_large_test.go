package master

import (
	"bytes"
	"compress/gzip"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/test/testfiles"
	"weed/internal/wire"
	"weed/master/internal/httpapi"
)

// smallCut has files cut that a test can afford.
func smallCut(c *Config) { c.cut = httpapi.Cut{BlobBytes: 100_000, ChunkBytes: 40_000} }

// file returns what a manifest describes, and the manifest.
func (v *volumeServer) file(t *testing.T, fid string) (content string, m wire.Manifest) {
	t.Helper()
	v.locked(func() {
		if err := json.Unmarshal([]byte(v.blobs["/"+fid]), &m); err != nil {
			t.Fatalf("no manifest under %s: %v", fid, err)
		}
		for _, c := range m.Chunks {
			chunk := v.blobs["/"+c.FID]
			if c.Offset != int64(len(content)) || c.Size != int64(len(chunk)) || c.Size > 40_000 {
				t.Errorf("%+v of %d bytes at %d", c, len(chunk), len(content))
			}
			content += chunk
		}
	})
	if m.Size != int64(len(content)) {
		t.Errorf("size %d of %d bytes", m.Size, len(content))
	}
	return content, m
}

// clear forgets all blobs and returns how many there were.
func (v *volumeServer) clear() (n int) {
	v.locked(func() {
		n = len(v.blobs)
		clear(v.blobs)
		v.puts, v.fail = nil, map[string]int{}
	})
	return n
}

// awaitChunks waits until the master has read the first two chunks of an open upload from its socket, and has stored them.
func (v *volumeServer) awaitChunks() {
	v.f.poll("the first chunks", func() bool { return v.stored() >= 2 })
}

func md5Of(text string) string {
	sum := md5.Sum([]byte(text))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// formOf makes a form with a field and files of this content.
func formOf(content string, names ...string) (contentType, body string) {
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	_ = w.WriteField("note", "before the file")
	for _, name := range names {
		part, _ := w.CreateFormFile("file", name)
		_, _ = io.WriteString(part, content)
	}
	_ = w.Close()
	return w.FormDataContentType(), b.String()
}

func TestSubmitLarge(t *testing.T) {
	t.Parallel()
	masters := trio(t, smallCut)
	v := masters[0].joined("dc1", "r1", 28)
	content := string(testfiles.Noise(150_001))
	formType, form := formOf(content, "film.bin")
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	_, _ = io.WriteString(z, content)
	_ = z.Close()
	rows := []struct {
		name, body string
		header     map[string]string
		mime, file string
	}{
		{"raw", content, map[string]string{"Content-Type": "video/mp4", "Content-Disposition": `inline; filename="ä.mp4"`}, "video/mp4", "ä.mp4"},
		{"without a type", "%PDF-1.7 " + content[9:], nil, "application/pdf", ""},
		{"form", form, map[string]string{"Content-Type": formType}, "", "film.bin"},
		{"gzip", zipped.String(), map[string]string{"Content-Type": "a/b", "Content-Encoding": "gzip", "Content-Md5": md5Of(zipped.String())}, "a/b", ""},
		{"gzip, with the digest of the content", zipped.String(), map[string]string{"Content-Type": "a/b", "Content-Encoding": "gzip", "Content-Md5": md5Of(content)}, "a/b", ""},
	}
	for _, f := range []*fixture{masters[0], masters[1]} { // the leader, and one that follows
		for _, row := range rows {
			for _, sized := range []bool{true, false} {
				v.clear()
				body := io.Reader(strings.NewReader(row.body))
				if !sized {
					body = io.MultiReader(body)
				}
				req, _ := http.NewRequest("POST", "http://"+f.cfg.Address+"/submit?ts=1700000000&ttl=3d&collection=films&fsync=true&pretty=y", body)
				want := content
				for name, value := range row.header {
					req.Header.Set(name, value)
				}
				if row.header == nil {
					want = row.body
				}
				if req.Header.Get("Content-Md5") == "" {
					req.Header.Set("Content-Md5", md5Of(want))
				}
				req.Header.Set("Seaweed-Owner", "me")
				var s submitted
				f.send(req).want(t, 201, `"fid"`).into(t, &s)
				got, m := v.file(t, s.FID)
				if got != want || m.Name != row.file || m.Mime != row.mime || s.Size != len(want) || s.FileURL != v.url+"/"+s.FID || len(m.Chunks) != 4 {
					t.Fatalf("%s, sized %v: %d bytes, the same: %v, %+v, %+v", row.name, sized, len(got), got == want, m, s)
				}
				for i, put := range v.puts {
					query, last := "ts=1700000000&ttl=3d&fsync=true", i == len(v.puts)-1
					if last {
						query = "ts=1700000000&ttl=3d&cm=true&fsync=true"
					}
					if put.URL.RawQuery != query || (put.Header.Get("Seaweed-Owner") == "me") != last || put.Header.Get("Content-Md5") != "" {
						t.Errorf("put %d: %s, %v", i, put.URL.RawQuery, put.Header)
					}
				}
				for _, info := range v.copies() {
					if info.Collection != "films" || info.TTL != "3d" {
						t.Errorf("volume %+v", info)
					}
				}
			}
		}
		if f.m.api.Chunks.InUse()+f.m.api.Submits.InUse() != 0 {
			t.Error("memory is still held")
		}
	}
}

// hooked calls a function when so much was read.
type hooked struct {
	io.Reader
	after int
	then  func() error
}

func (h *hooked) Read(p []byte) (int, error) {
	if h.after == 0 {
		if err := h.then(); err != nil {
			return 0, err
		}
		h.after = -1
	}
	if h.after > 0 {
		p = p[:min(len(p), h.after)]
	}
	n, err := h.Reader.Read(p)
	if h.after > 0 {
		h.after -= n
	}
	return n, err
}

// An upload that fails is answered as failed, and leaves nothing.
func TestSubmitLargeFails(t *testing.T) {
	t.Parallel()
	masters := trio(t, func(c *Config) {
		smallCut(c)
		c.Pulse = time.Minute // the volume server is not missed when a ttl passes
	})
	v := masters[0].joined("dc1", "r1", 28)
	content := string(testfiles.Noise(200_000))
	twoType, two := formOf(content, "a", "b")
	cutType, cutForm := formOf(content, "a")
	rows := []struct {
		name, query, body string
		header            map[string]string
		then              func(f *fixture) error // in the middle
		status            int
		text              string
	}{
		{name: "two files", body: two, header: map[string]string{"Content-Type": twoType}, status: 400, text: "several files"},
		{name: "a form cut short", body: cutForm[:len(cutForm)-30], header: map[string]string{"Content-Type": cutType}, status: 400, text: "final boundary"},
		{name: "another digest", body: content, header: map[string]string{"Content-Md5": md5Of("x")}, status: 400, text: "Content-MD5"},
		{name: "no gzip", body: content, header: map[string]string{"Content-Encoding": "gzip"}, status: 400, text: "gzip"},
		{name: "unknown coding", body: content, header: map[string]string{"Content-Encoding": "br"}, status: 415, text: "Content-Encoding"},
		{name: "a range", body: content, header: map[string]string{"Content-Range": "bytes 0-9/10"}, status: 400, text: "Content-Range"},
		{name: "a manifest", query: "?cm=true", body: content, status: 400, text: "cm=true"},
		{name: "a malformed ttl", query: "?ttl=x", body: content, status: 406, text: "ttl"},
		{name: "the disks run full", body: content, status: 507, text: "full", then: func(f *fixture) error {
			v.awaitChunks()
			v.answers("puts", 507)
			return nil
		}},
		{name: "the client goes", body: content, then: func(f *fixture) error {
			v.awaitChunks()
			if held := f.m.api.Chunks.InUse(); held != 40_000 {
				t.Errorf("%d bytes are held", held)
			}
			return errors.New("gone")
		}},
		{name: "a ttl that is over", query: "?ttl=1m", body: content, status: 400, text: "ttl", then: func(f *fixture) error {
			v.awaitChunks()
			f.clock.Jump(time.Minute)
			return nil
		}},
	}
	for _, f := range []*fixture{masters[1], masters[0]} {
		for _, row := range rows {
			body := io.Reader(strings.NewReader(row.body))
			if row.then != nil {
				body = &hooked{Reader: body, after: 130_000, then: func() error { return row.then(f) }}
			}
			req, _ := http.NewRequest("POST", "http://"+f.cfg.Address+"/submit"+row.query, body)
			req.ContentLength = int64(len(row.body))
			for name, value := range row.header {
				req.Header.Set(name, value)
			}
			if row.status == 0 {
				if resp, err := f.http.Do(req); err == nil {
					t.Errorf("%s: %s", row.name, resp.Status)
				}
				f.poll("the master to notice the closed connection", func() bool { return v.stored() == 0 && f.m.api.Chunks.InUse() == 0 })
			} else {
				f.send(req).want(t, row.status, row.text)
			}
			v.answers("puts", 0)
			f.expect("no chunks to be left after "+row.name, v.stored() == 0 && f.m.api.Chunks.InUse() == 0)
		}
	}
}

// An upload goes on under another leader.
func TestSubmitLargeOutlivesLeader(t *testing.T) {
	t.Parallel()
	masters := trio(t, smallCut)
	third := masters[2]
	v := masters[0].joined("dc1", "r1", 28)
	content := string(testfiles.Noise(200_000))
	for i, f := range []*fixture{masters[0], third} { // the leader, and one that follows
		heir := masters[1-i]
		v.clear()
		body := &hooked{Reader: strings.NewReader(content), after: 130_000, then: func() error {
			v.awaitChunks()
			third.insist("/cluster/transfer?peer="+heir.cfg.Address).want(t, 200, heir.cfg.Address)
			v.f = heir
			leaderFirst(slices.Clone(masters))
			v.beat(true)
			return nil
		}}
		req, _ := http.NewRequest("POST", "http://"+f.cfg.Address+"/submit", body)
		var s submitted
		f.send(req).want(t, 201, `"fid"`).into(t, &s)
		if got, _ := v.file(t, s.FID); got != content {
			t.Errorf("%d bytes differ", len(got))
		}
	}
}
