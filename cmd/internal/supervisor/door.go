package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/cmd/internal/child"
	"weed/internal/task/pause"
)

// A door is the master's port of a lone machine. It passes each connection itself to a seat, so the master sees the client's own address and TLS.
// It keeps to one seat while that seat is ready, because a login to the console is known only there.
type door struct {
	mu    sync.Mutex
	seats []doorSeat // the preferred seat first
}

type doorSeat struct {
	address string
	process *child.Process
}

// offer sets the seats that run.
func (d *door) offer(seats []doorSeat) {
	d.mu.Lock()
	defer d.mu.Unlock()
	kept := slices.DeleteFunc(slices.Clone(d.seats), func(s doorSeat) bool { return !slices.Contains(seats, s) })
	d.seats = slices.Concat(kept, slices.DeleteFunc(seats, func(s doorSeat) bool { return slices.Contains(kept, s) }))
}

func (d *door) candidates() []doorSeat {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.seats
}

// follow prefers another seat when the preferred one is not ready and the other one is.
func (d *door) follow(ctx context.Context, c *client.Client) {
	for pause.ForTick(ctx, roundTime) {
		seats := d.candidates()
		ready := slices.IndexFunc(seats, func(s doorSeat) bool {
			within, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			return c.GetJSON(within, s.address, "/readyz", nil) == nil
		})
		if ready <= 0 {
			continue
		}
		d.mu.Lock()
		if i := slices.Index(d.seats, seats[ready]); i > 0 {
			d.seats = slices.Concat(d.seats[i:], d.seats[:i])
		}
		d.mu.Unlock()
	}
}

// serve returns when the listener is closed.
func (d *door) serve(ctx context.Context, listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) || err != nil && !pause.For(ctx, 10*time.Millisecond) {
			return
		}
		if tcp, ok := conn.(*net.TCPConn); ok {
			if !slices.ContainsFunc(d.candidates(), func(s doorSeat) bool { return s.process.Pass(tcp) == nil }) {
				refuse(tcp)
			}
			_ = conn.Close() // the seat has its own descriptor
		}
	}
}

func refuse(conn net.Conn) {
	const body = `{"error":"no master runs: the disks that hold the masters are missing or have failed. The log of weed server names them"}` + "\n"
	_ = conn.SetDeadline(time.Now().Add(50 * time.Millisecond))
	_, _ = conn.Read(make([]byte, 8<<10)) // a request that is not read would reset the connection
	_ = conn.SetDeadline(time.Now().Add(50 * time.Millisecond))
	_, _ = io.WriteString(conn, fmt.Sprintf("HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\nContent-Length: %d\r\nRetry-After: 1\r\n"+
		"Connection: close\r\n\r\n", len(body))+body)
}
