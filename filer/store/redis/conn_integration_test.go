//go:build integration

package redis

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"weed/filer/store"
	"weed/internal/test/redistest"
)

// TestCallsEndWithTheirContext: a call to a server that stands still ends when its context does. One without an end is told
// so by the store.
func TestCallsEndWithTheirContext(t *testing.T) {
	server := redistest.Start(t)
	s := open(t, server, "")
	server.Pause()
	defer server.Resume()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := s.Put(ctx, "/f", 0, store.Record{}, store.Effects{})
		ended <- err
	}()
	look := time.NewTicker(time.Millisecond)
	defer look.Stop()
	for s.pool.IdleCount() > 0 { // until the call has the connection
		<-look.C
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("after its context was cancelled: %v", err)
	}
	err := s.Ping(t.Context())
	if !errors.Is(err, store.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "no response within 5s") {
		t.Errorf("after the time of a call: %v", err)
	}
}

// TestRestartIsNoticed: of many connections that a restart broke, one call finds out, and the others are not used again.
func TestRestartIsNoticed(t *testing.T) {
	server := redistest.Start(t)
	s := open(t, server, "")
	many := s.pool.MaxActive
	borrow := func() {
		var conns []io.Closer
		for range many {
			conn, err := s.pool.GetContext(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			conns = append(conns, conn)
		}
		for _, conn := range conns {
			_ = conn.Close()
		}
	}
	borrow()
	if idle := s.pool.IdleCount(); idle != many {
		t.Fatalf("%d connections are idle, not %d", idle, many)
	}
	server.Kill()
	if err := s.Ping(t.Context()); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("while the server is down: %v", err)
	}
	server.Restart()
	open(t, server, "") // waits until the data is loaded
	for range many {
		if err := s.Ping(t.Context()); err != nil {
			t.Fatalf("after the restart: %v", err)
		}
	}
}
