package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
)

// stuckPrimary leads volumes with several copies. Each put waits until the test lets it end.
type stuckPrimary struct {
	fakeLocal
	began chan *Blob
	end   chan struct{}
}

func newStuckPrimary() *stuckPrimary {
	return &stuckPrimary{began: make(chan *Blob, 1), end: make(chan struct{})}
}

func (*stuckPrimary) PutBlob(blob.FileID, *Blob) (UploadResult, bool, error) {
	return UploadResult{}, false, nil
}

func (*stuckPrimary) IsPrimary(blob.VolumeID) bool { return true }

func (p *stuckPrimary) PutAsPrimary(_ blob.FileID, b *Blob) (UploadResult, bool, error) {
	p.began <- b
	<-p.end
	return UploadResult{ETag: "local"}, true, nil
}

func TestLocalPutIsGivenUp(t *testing.T) {
	for _, row := range []struct {
		name                string
		elsewhere, forfeits bool
		want                error
	}{
		{"cancelled", false, true, context.Canceled},
		{"cancelled, with a copy of the bytes", false, false, context.Canceled},
		{"on the masters' advice", true, true, ErrUnavailable},
	} {
		t.Run(row.name, func(t *testing.T) {
			host := serve(t, func(w http.ResponseWriter, r *http.Request) {
				if _, _ = io.Copy(io.Discard, r.Body); r.URL.Path == wire.PathStalled {
					fmt.Fprintf(w, `{"elsewhere":%v}`, row.elsewhere)
				} else {
					fmt.Fprint(w, `{"eTag":"remote"}`)
				}
			})
			server := newStuckPrimary()
			c, _ := newTestClient(t, Config{Masters: []string{host}, Local: server})
			b, forfeited := Blob{Data: []byte("abc")}, false
			if row.forfeits {
				b.Forfeit = func() { forfeited = true }
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			failed := make(chan error)
			go func() {
				_, err := c.UploadNew(ctx, AssignOptions{}, host, fid1, &b)
				failed <- err
			}()
			held := <-server.began
			if !row.elsewhere {
				cancel()
			}
			if err := <-failed; !errors.Is(err, row.want) || forfeited != row.forfeits {
				t.Fatalf("forfeited %v: %v", forfeited, err)
			}
			if shared := &held.Data[0] == &b.Data[0]; shared != row.forfeits {
				t.Errorf("the server has the caller's memory: %v", shared)
			}

			route := func() string {
				res, err := c.UploadNew(t.Context(), AssignOptions{}, host, fid1, &b)
				if err != nil {
					t.Fatal(err)
				}
				return res.ETag
			}
			if got := route(); got != "remote" {
				t.Errorf("while the first put holds its memory, the next one is %s", got)
			}
			close(server.end)
			for began := time.Now(); route() != "local"; {
				if time.Since(began) > time.Minute {
					t.Fatal("no put is local again")
				}
			}
		})
	}
}

// Without masters that advise anything, a local put ends when a silent connection would.
func TestLocalPutTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newStuckPrimary()
		defer close(server.end)
		c, err := New(Config{Local: server})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		began := time.Now()
		_, err = c.UploadNew(t.Context(), AssignOptions{}, "127.0.0.1:1", fid1, &Blob{Data: []byte("abc")})
		if !errors.Is(err, ErrUnavailable) || time.Since(began) != c.cfg.IOTimeout {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
