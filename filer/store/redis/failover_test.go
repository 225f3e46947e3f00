//go:build integration

package redis

import (
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/test/redistest"
)

// proxy is one address for several servers. Like a DNS name, it leaves open connections where they are.
type proxy struct {
	addr   string
	target atomic.Pointer[redistest.Server]
}

func startProxy(t *testing.T, first *redistest.Server) *proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{addr: listener.Addr().String()}
	p.target.Store(first)
	var group sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); group.Wait() })
	group.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", p.target.Load().Addr())
			if err != nil {
				_ = in.Close()
				continue
			}
			group.Go(func() { _, _ = io.Copy(in, out); _ = in.Close() })
			group.Go(func() { _, _ = io.Copy(out, in); _ = out.Close() })
		}
	})
	return p
}

func tell(t *testing.T, server *redistest.Server, commands ...[]any) {
	t.Helper()
	conn, err := redis.Dial("tcp", server.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, c := range commands {
		if _, err := conn.Do(c[0].(string), c[1:]...); err != nil {
			t.Fatal(c, err)
		}
	}
}

// TestFailover: the former primary keeps its connections, and the new one knows no scripts.
func TestFailover(t *testing.T) {
	nobody, err := net.Listen("tcp", "127.0.0.1:0") // a primary that never answers, so that the replica's data stays stale
	if err != nil {
		t.Fatal(err)
	}
	defer nobody.Close()
	demote := []any{"REPLICAOF", "127.0.0.1", nobody.Addr().(*net.TCPAddr).Port}
	for name, c := range map[string]struct {
		commands [][]any
		reads    bool // still work
	}{
		"READONLY":   {commands: [][]any{demote}},
		"MASTERDOWN": {commands: [][]any{{"CONFIG", "SET", "replica-serve-stale-data", "no"}, demote}},
		"NOREPLICAS": {commands: [][]any{{"CONFIG", "SET", "min-replicas-to-write", "1"}}, reads: true},
		"closed":     {},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, old, next := t.Context(), redistest.Start(t), redistest.Start(t)
			if _, err := open(t, next, "").Put(ctx, "/f", 0, store.Record{Value: []byte("new")}, store.Effects{}); err != nil {
				t.Fatal(err)
			}
			tell(t, next, []any{"SCRIPT", "FLUSH"})
			p := startProxy(t, old)
			s, err := Open(ctx, Config{Addr: p.addr}, storetest.Options())
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if _, err := s.Put(ctx, "/f", 0, store.Record{Value: []byte("stale")}, store.Effects{}); err != nil {
				t.Fatal(err)
			}
			if tell(t, old, c.commands...); c.commands == nil {
				old.Kill()
			}
			if rec, err := s.Find(ctx, "/f"); !c.reads && !errors.Is(err, store.ErrUnavailable) || c.reads && err != nil {
				t.Errorf("a read: %q, %v", rec.Value, err)
			}
			if _, err := s.Put(ctx, "/g", 0, store.Record{}, store.Effects{}); !errors.Is(err, store.ErrUnavailable) {
				t.Errorf("a write: %v", err)
			}
			if err := s.Ping(ctx); err == nil {
				t.Error("the store is ready")
			}
			p.target.Store(next)
			if rec, err := s.Find(ctx, "/f"); err != nil || string(rec.Value) != "new" {
				t.Errorf("a read after the failover: %q, %v", rec.Value, err)
			}
			if _, err := s.Put(ctx, "/g", 0, store.Record{}, store.Effects{}); errors.Join(err, s.Ping(ctx)) != nil {
				t.Errorf("a write after the failover: %v", err)
			}
		})
	}
}

// TestFailoverRetiresThePool: one call finds the demoted server, and no later call gets one of the other connections to it.
func TestFailoverRetiresThePool(t *testing.T) {
	ctx, old, next := t.Context(), redistest.Start(t), redistest.Start(t)
	p := startProxy(t, old)
	s, err := Open(ctx, Config{Addr: p.addr}, storetest.Options())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var conns []redis.Conn
	for range 5 {
		conn := s.pool.Get()
		if _, err := conn.Do("PING"); err != nil {
			t.Fatal(err)
		}
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		_ = conn.Close()
	}
	host, port, _ := net.SplitHostPort(next.Addr())
	tell(t, old, []any{"REPLICAOF", host, port})
	p.target.Store(next)
	_, _ = s.Moves(ctx)
	for i := range conns {
		if err := s.RenewClaims(ctx, "owner", time.Now()); err != nil {
			t.Errorf("write %d: %v", i, err)
		}
	}
}
