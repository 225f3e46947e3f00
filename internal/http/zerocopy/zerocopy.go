// Package zerocopy sends files and connections to a socket with sendfile and splice, and through memory where a system call filter
// refuses these calls. Package net falls back only where the kernel lacks them for a kind of file.
package zerocopy

import (
	"io"
	"net"
	"sync"
)

var allowed = sync.OnceValue(probe)

// Send is to.ReadFrom(from).
func Send(to *net.TCPConn, from *io.LimitedReader) (int64, error) {
	if allowed() {
		return to.ReadFrom(from)
	}
	return io.Copy(struct{ io.Writer }{to}, from)
}
