package filer

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/internal/buffers"
	"weed/filer/internal/httpapi"
	"weed/filer/objects"
	"weed/filer/store/storetest/memory"
	"weed/internal/http/budget"
)

// stall sends the first bytes of a body, and the rest when resume is closed.
func stall(body string, first int, resume <-chan struct{}) io.Reader {
	return io.MultiReader(strings.NewReader(body[:first]), gate(resume), strings.NewReader(body[first:]))
}

type gate <-chan struct{}

func (g gate) Read([]byte) (int, error) {
	<-g
	return 0, io.EOF
}

// Clients that stall in the middle of a chunk give its memory to quick ones, and lose nothing.
func TestStalledUploadsStarveNobody(t *testing.T) {
	const clients, first = 24, 300_000
	content := random(400_000)
	asForm, formType := form("f", content)
	for name, send := range map[string]func(x *fixture, path string, resume <-chan struct{}) reply{
		"PUT": func(x *fixture, path string, resume <-chan struct{}) reply {
			return x.do("PUT", path, stall(content, first, resume), "Content-Length", fmt.Sprint(len(content)))
		},
		"form": func(x *fixture, path string, resume <-chan struct{}) reply {
			return x.do("POST", path, stall(asForm, first, resume), "Content-Type", formType)
		},
		"tus": func(x *fixture, path string, resume <-chan struct{}) reply {
			made := x.do("POST", "/.tus"+path, nil, "Tus-Resumable", "1.0.0", "Upload-Length", fmt.Sprint(len(content)))
			return x.do("PATCH", made.header.Get("Location"), stall(content, first, resume), "Tus-Resumable", "1.0.0", "Upload-Offset", "0", "Content-Type", tusType)
		},
	} {
		t.Run(name, func(t *testing.T) {
			x := start(t, func(c *Config) { c.BufferBytes, c.FillTime = 3<<20, time.Hour })
			resume := make(chan struct{})
			var group sync.WaitGroup
			finish := sync.OnceFunc(func() { close(resume); group.Wait() })
			defer finish()
			for i := range clients {
				group.Go(func() {
					if got := send(x, fmt.Sprint("/slow", i), resume); got.status/100 != 2 {
						t.Errorf("%d %s %v", got.status, got.body, got.err)
					}
				})
			}
			waitFor(t, "all uploads have begun", func() error {
				if n := x.parts.Windows.InUse() / buffers.WindowBytes; n < clients {
					return fmt.Errorf("%d have", n)
				}
				return nil
			})
			x.want(201, "PUT", "/quick", content[:100_000])
			large := random(2 << 20)
			waitFor(t, "a quick upload gets whole chunks", func() error {
				x.want(201, "PUT", "/large", large)
				if n := len(x.entry("/large").Chunks); n != 2 {
					return fmt.Errorf("%d chunks", n)
				}
				return nil
			})
			finish()
			for i := range clients {
				if got := x.want(200, "GET", fmt.Sprint("/slow", i), ""); got.body != content {
					t.Errorf("file %d comes back changed", i)
				}
			}
			if !x.filer.backend.buffers.Idle() || !x.parts.Windows.Idle() {
				t.Error("buffers were not given back")
			}
		})
	}
}

// Readers that hold all memory for small files do not stop further reads.
func TestSmallReadsWithoutMemory(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/small", "read me")
	defer x.parts.Small.Put(x.parts.Small.Try(smallReadsBytes))
	if got := x.want(200, "GET", "/small", ""); got.body != "read me" {
		t.Errorf("%q", got.body)
	}
}

func TestUploadWithoutMemoryIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := NewBackend(Config{Masters: []string{"127.0.0.1:1"}}, Deps{Store: memory.New(StoreOptions())})
		if err != nil {
			t.Fatal(err)
		}
		defer b.close()
		b.parts.Windows.Try(buffers.WindowsBytes)
		_, err = b.parts.Buckets.Blobs().Upload(t.Context(), "photos", "a", strings.NewReader("a"), 1)
		if row := httpapi.ErrorTable.Find(err); !errors.Is(err, objects.ErrBusy) || !errors.Is(err, budget.Windows) || row.Status != 503 || row.RetryAfterSeconds == 0 {
			t.Errorf("%v: %+v", err, row)
		}
	})
}

// Each upload gets half of the free memory at most. In a crowd it takes a smaller spare buffer before memory is allocated in vain.
func TestSharesOfBuffers(t *testing.T) {
	const mb = 1 << 20
	p := buffers.New(16 * mb)
	var held [][]byte
	for _, want := range []int{4 * mb, 4 * mb, 4 * mb, 2 * mb, mb} {
		b, err := p.Share(t.Context(), 4*mb)
		if held = append(held, b); err != nil || len(b) != want {
			t.Fatalf("buffer %d has %d bytes, want %d; %v", len(held), len(b), want, err)
		}
	}
	p.Put(held[3])
	p.Put(held[4])
	p.Put(p.Try(3 * mb))
	p.Put(p.Try(3 * mb / 2))
	p.Try(2 * mb)
	p.Try(mb)
	p.Put(p.Try(mb / 8))
	p.Put(p.Try(3 * mb / 8))
	if b, err := p.Share(t.Context(), 4*mb); err != nil || len(b) != mb/8 {
		t.Errorf("%d bytes, want the spare buffer of %d; %v", len(b), mb/8, err)
	}
}
