package filer_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"weed/client"
	"weed/client/filer"
)

func newClient(t *testing.T, answer http.HandlerFunc) *filer.Client {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	c, err := filer.New(filer.Config{Address: strings.TrimPrefix(server.URL, "http://")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// TestCopyAsksAgain makes sure that a filer that is busy is asked again, with the whole file.
func TestCopyAsksAgain(t *testing.T) {
	var asked atomic.Int32
	var stored atomic.Value
	c := newClient(t, func(w http.ResponseWriter, r *http.Request) {
		content, _ := io.ReadAll(r.Body)
		if asked.Add(1) == 1 {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		stored.Store(r.URL.Path + " " + r.URL.Query().Get("mode") + " " + string(content))
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintf(w, `{"name":"x","size":%d}`, len(content))
	})
	name := filepath.Join(t.TempDir(), "a.txt")
	if err := os.WriteFile(name, []byte("hello"), 0o600); err != nil {
		t.Fatal(err)
	}
	copied, err := c.Copy(t.Context(), filer.CopyConfig{Sources: []string{name}, To: "/x"})
	want := filer.Copied{Files: 1, Bytes: 5, TotalBytes: 5}
	if err != nil || copied != want || stored.Load() != "/x 600 hello" {
		t.Errorf("%+v, %v, stored %v", copied, err, stored.Load())
	}
}

// The pattern selects files, so it must not hide a linked directory that may contain such files.
func TestCopyReportsALinkedDirectoryDespiteAPattern(t *testing.T) {
	c := newClient(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, "{}")
	})
	dir := t.TempDir()
	if err := os.Symlink(t.TempDir(), filepath.Join(dir, "2026")); err != nil {
		t.Fatal(err)
	}
	copied, err := c.Copy(t.Context(), filer.CopyConfig{Sources: []string{dir}, To: "/x", Include: "*.jpg"})
	if !errors.Is(err, filer.ErrFailed) || copied != (filer.Copied{Directories: 1, Failed: 1}) {
		t.Errorf("%+v, %v", copied, err)
	}
}

// TestGetThatEndsEarly makes sure that a part never passes for the whole.
func TestGetThatEndsEarly(t *testing.T) {
	c := newClient(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Accept-Ranges", "bytes")
		w.Header().Set("Content-Length", "10")
		_, _ = io.WriteString(w, "half")
		_ = http.NewResponseController(w).Flush() // the other side sees the end as it aborts
		panic(http.ErrAbortHandler)
	})
	d, err := c.Get(t.Context(), "/x", filer.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(d); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("%v, want an unexpected end", err)
	}
	if err := d.Close(); err != nil {
		t.Error(err)
	}
}

// TestErrors tells how failures look.
func TestErrors(t *testing.T) {
	c := newClient(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, `{"error":"nothing there"}`)
	})
	_, err := c.Stat(t.Context(), "/x")
	if refused := new(client.StatusError); !errors.Is(err, client.ErrNotFound) || !errors.As(err, &refused) || refused.Message != "nothing there" {
		t.Error(err)
	}
	if err := c.Delete(t.Context(), "x", false); !errors.Is(err, client.ErrInvalid) {
		t.Error(err)
	}
	_ = c.Close()
	if _, err := c.Stat(t.Context(), "/x"); !errors.Is(err, client.ErrClosed) {
		t.Error(err)
	}
	for _, address := range []string{"", "host", "http://host:1", "host:1/x"} {
		if _, err := filer.New(filer.Config{Address: address}); !errors.Is(err, client.ErrInvalid) {
			t.Errorf("address %q: %v", address, err)
		}
	}
}

// TestLogin sends a key only to a filer that asks for one, and the content again that was refused without it.
func TestLogin(t *testing.T) {
	var keyless atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, secret, given := r.BasicAuth()
		if !given {
			keyless.Add(1)
			if strings.HasPrefix(r.URL.Path, "/buckets/") {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
		} else if user != "KEY" || secret != "s" {
			t.Errorf("%s: key %s, %s", r.URL.Path, user, secret)
		}
		content, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, `{"FullPath":"/x","name":"x","size":%d}`, len(content))
	}))
	defer server.Close()
	asked := 0
	c, err := filer.New(filer.Config{Address: strings.TrimPrefix(server.URL, "http://"), Login: func(context.Context) (string, string, error) {
		asked++
		return "KEY", "s", nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Stat(t.Context(), "/x"); err != nil || asked != 0 {
		t.Errorf("%v, asked for the key %d times", err, asked)
	}
	name := filepath.Join(t.TempDir(), "a.txt")
	if err := os.WriteFile(name, []byte("hello"), 0o600); err != nil {
		t.Fatal(err)
	}
	copied, err := c.Copy(t.Context(), filer.CopyConfig{Sources: []string{name}, To: "/buckets/b/x"})
	if err != nil || copied.Files != 1 || asked != 1 || keyless.Load() != 2 {
		t.Errorf("%+v, %v, asked for the key %d times, %d requests without one", copied, err, asked, keyless.Load())
	}
}
