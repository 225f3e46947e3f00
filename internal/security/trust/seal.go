package trust

import (
	"crypto/tls"
	"net"
	"sync"
)

// socket is the connection below TLS. After Split it collects the records that TLS writes, and sends none.
type socket struct {
	*net.TCPConn

	mu      sync.Mutex // guards the rest: TLS may also write while it reads or closes
	split   bool
	records []byte
}

// Write implements net.Conn.
func (s *socket) Write(p []byte) (int, error) {
	s.mu.Lock()
	if !s.split {
		s.mu.Unlock()
		return s.TCPConn.Write(p)
	}
	defer s.mu.Unlock()
	s.records = append(s.records, p...)
	return len(p), nil
}

// A Sealer encrypts for one connection, and leaves the sending to its caller.
type Sealer struct {
	secured *tls.Conn
	socket  *socket
}

// Split separates encrypting from sending on a connection from Dial. Package tls makes a system call for each record, and can't
// resume a write that the socket took in part. From now on the caller writes all that Seal returns to below, in order. It reads and
// closes conn as before. For any other connection, below is conn and the Sealer is nil.
func Split(conn net.Conn) (below net.Conn, _ *Sealer) {
	secured, ok := conn.(*tls.Conn)
	if !ok {
		return conn, nil
	}
	s, ok := secured.NetConn().(*socket)
	if !ok {
		return conn, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.split = true
	return s.TCPConn, &Sealer{secured, s}
}

// Seal appends the records for p to dst. It never waits for the network. Calls must not overlap.
func (s *Sealer) Seal(dst, p []byte) ([]byte, error) {
	below := s.socket
	below.mu.Lock()
	below.records = append(dst, below.records...) // what TLS has written by itself goes first
	below.mu.Unlock()
	_, err := s.secured.Write(p)
	below.mu.Lock()
	defer below.mu.Unlock()
	dst, below.records = below.records, nil
	return dst, err
}
