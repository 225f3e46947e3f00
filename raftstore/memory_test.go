package raftstore

import (
	"net"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// inFakeTime runs a test of servers that reach each other in memory. Time passes only while all of them wait, so a slow disk or a
// busy machine never costs a leader its place.
func inFakeTime(t *testing.T, count int, test func(*testing.T, nodes)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // package raft leaves goroutines behind that wait for a timer
		ns, ports := newNodes(t, count), &ports{}
		ns[0].network.listen, ns[0].network.dial = ports.listen, ports.dial
		ns[0].network.heartbeat = 400 * time.Millisecond
		test(t, ns)
	})
}

// ports are listeners in memory, by address.
type ports struct{ open sync.Map }

type port struct {
	address string
	conns   chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func (ps *ports) listen(_, address string) (net.Listener, error) {
	p := &port{address: address, conns: make(chan net.Conn), closed: make(chan struct{})}
	ps.open.Store(address, p)
	return p, nil
}

func (ps *ports) dial(_, address string, _ time.Duration) (net.Conn, error) {
	<-time.After(time.Millisecond) // so that time passes for a loop of attempts
	if found, ok := ps.open.Load(address); ok {
		near, a := net.Pipe()
		b, far := net.Pipe()
		select {
		case found.(*port).conns <- far:
			go carry(a, b)
			go carry(b, a)
			return near, nil
		case <-found.(*port).closed:
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

// carry passes bytes on through a buffer, as a socket has one.
func carry(from, to net.Conn) {
	buffer := make(chan []byte, 256)
	defer close(buffer)
	go func() {
		defer to.Close()
		for b := range buffer {
			_, _ = to.Write(b) // the other direction notices a closed end
		}
	}()
	for b := make([]byte, 4096); ; {
		n, err := from.Read(b)
		if err != nil {
			return
		}
		buffer <- append([]byte(nil), b[:n]...)
	}
}

func (p *port) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *port) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *port) Addr() net.Addr { return advertised(p.address) }
