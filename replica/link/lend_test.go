package link

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"weed/internal/blob"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
)

// lendingLogs has the log of volume 1 only in memory, and the other logs only on its disk.
type lendingLogs struct {
	patternLogs
	lent, back atomic.Int32
}

func (l *lendingLogs) LendLog(v blob.VolumeID, offset, size int64, dst [][]byte) ([][]byte, func()) {
	if v != 1 {
		return dst, nil
	}
	b := make([]byte, size)
	_, _ = l.ReadLog(v, offset, b, nil)
	l.lent.Add(1)
	return slices.AppendSeq(append(dst, b[:20], nil), slices.Chunk(b[20:], 300_001)), func() {
		clear(b) // as a caller that uses its memory again
		l.back.Add(1)
	}
}

// Borrowed bytes make the same frames as bytes that are read, and are given back although the other server takes nothing.
func TestLentFrames(t *testing.T) {
	cluster, box, logs := trust.New(secret.New(), trust.Required), newInbox(), &lendingLogs{}
	ln, err := tls.Listen("tcp", "127.0.0.1:0", cluster.Server())
	if err != nil {
		t.Fatal(err)
	}
	b := startNodeOn(t, ln, box, func(c *Config) { c.ReceiveBytes = 1 })
	a := startNode(t, "127.0.0.1:0", newInbox(), func(c *Config) {
		c.StallTimeout, c.Source = deadline, logs
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return cluster.Dial(ctx, &net.Dialer{}, addr, trust.HTTP)
		}
	})
	var frames []Frame
	for i := range int64(24) {
		frames = append(frames, appendOf(2, i, 100), appendOf(1, i, 1<<20), appendOf(2, i, 200<<10))
	}
	a.Send(b.self, frames...)
	// No frame is released yet, so the writer gets stuck in the socket.
	eventually(t, "nothing is borrowed while a frame is being sent", func() bool {
		back := logs.back.Load()
		return back > 1 && back == logs.lent.Load() && a.peer(b.self).Frames < uint64(3*back-1)
	})
	for i, want := range frames {
		f := box.next(t)
		if f.Volume != want.Volume || f.Message.Offset != want.Message.Offset || int64(len(f.Message.Bytes)) != want.Message.Size {
			t.Fatalf("frame %d is of volume %d at %d with %d bytes", i, f.Volume, f.Message.Offset, len(f.Message.Bytes))
		}
		checkBytes(t, f)
		f.Release()
	}
	eventually(t, "everything is counted", func() bool { return a.peer(b.self).Frames == uint64(len(frames)) })
	if logs.lent.Load() != 24 || logs.back.Load() != 24 {
		t.Errorf("%d frames were borrowed, and %d given back", logs.lent.Load(), logs.back.Load())
	}
	a.Close()
	b.wantServed(t, nil)
}
