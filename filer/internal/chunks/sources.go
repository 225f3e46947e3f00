package chunks

import (
	"net"
	"strings"

	"weed/client"
)

// zeros is the source of a gap's bytes. Its reader knows how many there are.
type zeros struct{}

var zeroBytes [64 << 10]byte

// Read implements io.Reader.
func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// Relay implements source.
func (zeros) Relay(to *net.TCPConn, n int64) (sent int64, err error) {
	for sent < n && err == nil {
		var m int
		m, err = to.Write(zeroBytes[:min(n-sent, int64(len(zeroBytes)))])
		sent += int64(m)
	}
	if err != nil {
		err = &client.ReceiverError{Err: err}
	}
	return sent, err
}

// Close implements io.Closer.
func (zeros) Close() error { return nil }

// recorded yields a content that is stored in its record.
type recorded struct{ *strings.Reader }

// Relay implements source.
func (r recorded) Relay(to *net.TCPConn, n int64) (int64, error) {
	b := make([]byte, min(n, int64(r.Len())))
	_, _ = r.Read(b) // b is no longer than the remaining bytes
	sent, err := to.Write(b)
	if err != nil {
		err = &client.ReceiverError{Err: err}
	}
	return int64(sent), err
}

// Close implements io.Closer.
func (recorded) Close() error { return nil }
