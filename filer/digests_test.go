package filer

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"io"
	"strings"
	"testing"

	"weed/internal/lanes"
)

// signedBody leaves its SHA-256 to whoever asks.
type signedBody struct {
	io.Reader
	sha256 *lanes.Stream
}

func (b *signedBody) DeferSHA256(p *lanes.Pool) *lanes.Stream {
	b.sha256 = p.New()
	return b.sha256
}

func TestSHA256IsTakenOver(t *testing.T) {
	f := start(t).filer
	for _, c := range []struct {
		name           string
		size, declared int
		company, taken bool
	}{
		{"one chunk", lanes.MinBytes, lanes.MinBytes, true, true},
		{"several chunks", 3<<20 + 65, 3<<20 + 65, true, true},
		{"less than it says", 10, 1 << 20, true, true},
		{"small", 1000, 1000, true, false},
		{"alone", 3 << 20, 3 << 20, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.company {
				defer f.windows.put(f.windows.try(windowBytes))
			}
			content := random(c.size)
			body := &signedBody{Reader: strings.NewReader(content)}
			in, err := f.ingest(t.Context(), body, int64(c.declared), place{}, 1<<20, "")
			if err != nil || in.md5 != md5.Sum([]byte(content)) {
				t.Fatalf("MD5 %x, %v", in.md5, err)
			}
			f.claims.abandon(in.slots...)
			if taken := body.sha256 != nil; taken != (c.taken && lanes.SHA256.HasLanes()) {
				t.Fatalf("taken over: %v", taken)
			}
			if want := sha256.Sum256([]byte(content)); body.sha256 != nil && !bytes.Equal(body.sha256.Sum(), want[:]) {
				t.Errorf("SHA-256 %x, want %x", body.sha256.Sum(), want)
			}
		})
	}
}
