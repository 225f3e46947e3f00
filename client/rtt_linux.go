package client

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// roundTripTime returns the shortest round-trip time that the kernel has measured on a connection.
func roundTripTime(nc net.Conn) (rtt time.Duration, known bool) {
	tcp, ok := transportOf(nc).(*net.TCPConn)
	if !ok {
		return 0, false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return 0, false
	}
	_ = raw.Control(func(fd uintptr) { // after an error the time is unknown
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			rtt, known = time.Duration(info.Min_rtt)*time.Microsecond, true
		}
	})
	return rtt, known
}
