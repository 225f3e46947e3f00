//go:build unix

package client

import (
	"crypto/tls"
	"net"
	"syscall"
)

// open reports whether the peer has neither closed nor said anything on an idle connection.
func open(nc net.Conn) bool {
	if secured, ok := nc.(*tls.Conn); ok { // on which nothing comes between two answers either
		nc = secured.NetConn()
	}
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return false
	}
	var readErr error
	err = raw.Control(func(fd uintptr) { // which, unlike Read, does not mind the deadline of the last exchange
		var b [1]byte
		_, _, readErr = syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	})
	return err == nil && (readErr == syscall.EAGAIN || readErr == syscall.EWOULDBLOCK)
}
