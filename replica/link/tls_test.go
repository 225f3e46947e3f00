package link

import (
	"context"
	"crypto/tls"
	"net"
	"testing"

	"weed/internal/security/secret"
	"weed/internal/security/trust"
)

// Under TLS a sender writes small frames itself, until the socket is full. The peer's goroutine goes on in the middle of a record.
func TestDirectWritesUnderTLS(t *testing.T) {
	if tryWrite == nil {
		t.Skip("this system has no direct writes")
	}
	cluster, box := trust.New(secret.New(), trust.Required), newInbox()
	ln, err := tls.Listen("tcp", "127.0.0.1:0", cluster.Server())
	if err != nil {
		t.Fatal(err)
	}
	b := startNodeOn(t, ln, box, func(c *Config) { c.ReceiveBytes = 1 })
	a := startNode(t, "127.0.0.1:0", newInbox(), func(c *Config) {
		c.StallTimeout = deadline
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return cluster.Dial(ctx, &net.Dialer{}, addr, trust.HTTP)
		}
	})
	a.Send(b.self, ackOf(1, 1))
	box.next(t)
	eventually(t, "the writer is idle", func() bool {
		p := a.peers[b.self]
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.idle
	})
	// No frame is released yet, so the reader stops. A frame that went directly is counted when Send returns.
	var sent int64
	for ; a.peer(b.self).Frames == uint64(1+sent); sent++ {
		a.Send(b.self, appendOf(1, sent, 20<<10))
	}
	if sent < 2 {
		t.Error("no frame was written directly")
	}
	a.Send(b.self, appendOf(1, sent, 4*sealBytes))
	for i := range sent + 1 {
		f := box.next(t)
		if f.Message.Offset != i {
			t.Fatalf("frame %d came in place of %d", f.Message.Offset, i)
		}
		checkBytes(t, f)
		f.Release()
	}
	eventually(t, "everything is counted", func() bool { return a.peer(b.self).Frames == uint64(2+sent) })
	a.Close()
	b.wantServed(t, nil)
}
