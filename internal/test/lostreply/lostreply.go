// Package lostreply loses one reply on the connections of a Raft leader.
package lostreply

import (
	"bytes"
	"net"
	"sync/atomic"
	"syscall"
)

// AfterSnapshot loses the reply to the first append with entries that follows a snapshot. The follower has stored these entries.
type AfterSnapshot struct {
	Snapshots atomic.Int32 // that were sent
	Lost      atomic.Bool
}

// Wrap returns the connection to use in place of a connection to the follower.
func (l *AfterSnapshot) Wrap(c net.Conn) net.Conn { return &conn{Conn: c, loss: l} }

type conn struct {
	net.Conn
	loss *AfterSnapshot
	deaf bool
}

// Write knows Raft's requests by the names of their fields.
func (c *conn) Write(p []byte) (int, error) {
	switch {
	case bytes.Contains(p, []byte("SnapshotVersion")):
		c.loss.Snapshots.Add(1)
	case bytes.Contains(p, []byte("AppendedAt")) && c.loss.Snapshots.Load() > 0 && !c.loss.Lost.Swap(true):
		c.deaf = true
	}
	return c.Conn.Write(p)
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.deaf {
		return 0, &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
	}
	return n, err
}
