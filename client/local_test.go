package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
)

// fakeLocal is a volume server in this process: puts end with the errors in turn, and a blob is the file at path.
type fakeLocal struct {
	errs []error
	path string
	size int64
}

func (f *fakeLocal) PutBlob(_ blob.FileID, b *Blob) (UploadResult, bool, error) {
	if len(f.errs) == 0 {
		return UploadResult{Size: int64(len(b.Data))}, true, nil
	}
	err := f.errs[0]
	f.errs = f.errs[1:]
	return UploadResult{}, true, err
}

func (f *fakeLocal) OpenBlob(blob.FileID, string) (io.ReadCloser, Extent, bool) {
	file, err := os.Open(f.path)
	return file, Extent{Length: f.size, Total: f.size}, err == nil
}

func TestLocalPutWaitsAsAsked(t *testing.T) {
	busy := &StatusError{Status: 503, RetryAfter: time.Second}
	c, clock := newTestClient(t, Config{Local: &fakeLocal{errs: []error{busy, busy}}})
	if res, err := c.UploadTo(bg, "127.0.0.1:1", fid1, &Blob{Data: []byte("abc")}); err != nil || res.Size != 3 {
		t.Error(res, err)
	}
	if got := clock.Slept(); !slices.Equal(got, []time.Duration{time.Second, time.Second}) {
		t.Error(got)
	}
	ended, cancel := context.WithCancel(bg)
	cancel()
	if _, err := c.UploadTo(ended, "127.0.0.1:1", fid1, &Blob{}); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if _, err := c.UploadTo(bg, "127.0.0.1:1", "3", &Blob{}); !errors.Is(err, ErrInvalid) {
		t.Error(err)
	}
}

// A file goes on after the blob, or is shorter than it should be.
func TestLocalDownload(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	path := filepath.Join(t.TempDir(), "dat")
	if err := os.WriteFile(path, append(content, "behind"...), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, size := range []int64{0, 16, int64(len(content)), int64(len(content)) + 100} {
		c, _ := newTestClient(t, Config{Local: &fakeLocal{path: path, size: size}})
		end := io.EOF
		if size > int64(len(content)) {
			end = io.ErrUnexpectedEOF
		}
		for _, way := range []string{"read", "relayed"} {
			d, err := c.Download(bg, fid1, DownloadOptions{BytesOnly: true})
			if err != nil || d.Size != size || d.Total != size {
				t.Fatal(d.Meta, err)
			}
			var got []byte
			if way == "read" {
				if got, err = io.ReadAll(d); err == nil {
					err = io.EOF
				}
			} else {
				to, from := tcpPair(t)
				arrived := make(chan []byte, 1)
				go func() {
					all, _ := io.ReadAll(from)
					arrived <- all
				}()
				for err == nil {
					_, err = d.Relay(to, 100_000)
				}
				to.Close()
				got = <-arrived
			}
			if want := content[:min(size, int64(len(content)))]; !errors.Is(err, end) || !bytes.HasPrefix(got, want) || end == io.EOF && len(got) != len(want) {
				t.Errorf("%d bytes %s: %d, %v", size, way, len(got), err)
			}
			d.Close()
		}
	}
}

func TestLocalRelayToOneWhoIsGone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dat")
	if err := os.WriteFile(path, make([]byte, 64<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	c, _ := newTestClient(t, Config{Local: &fakeLocal{path: path, size: 64 << 20}})
	d, err := c.Download(bg, fid1, DownloadOptions{BytesOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	to, from := tcpPair(t)
	from.Close()
	for err == nil {
		_, err = d.Relay(to, 1<<20)
	}
	var gone *ReceiverError
	if !errors.As(err, &gone) {
		t.Error(err)
	}
}
