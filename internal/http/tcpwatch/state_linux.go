package tcpwatch

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// readState asks the kernel about a connection. It returns false for one that is closed.
func readState(raw syscall.RawConn) (s State, ok bool) {
	_ = raw.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil || info.State == unix.BPF_TCP_CLOSE {
			return
		}
		ok = true
		s = State{
			Pending:    info.Unacked > 0 || info.Notsent_bytes > 0,
			Acked:      info.Bytes_acked,
			Unanswered: int(info.Retransmits) + int(info.Probes),
			SinceAck:   time.Duration(info.Last_ack_recv) * time.Millisecond,
		}
	})
	return s, ok
}

// limitUnsent makes a write wait while so many bytes wait for the other end's window. A connection also works without that.
func limitUnsent(raw syscall.RawConn, bytes int) {
	_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) })
}
