package httpx

import (
	"io"
	"syscall"

	"golang.org/x/sys/unix"
)

// peekByte waits under the read deadline for the first byte of the input and returns it without taking it. The
// end of the input is io.EOF.
func peekByte(raw syscall.RawConn) (first byte, err error) {
	var b [1]byte
	waitErr := raw.Read(func(fd uintptr) bool {
		var n int
		for {
			n, _, err = unix.Recvfrom(int(fd), b[:], unix.MSG_PEEK)
			if err != unix.EINTR {
				break
			}
		}
		if err == nil && n == 0 {
			err = io.EOF
		}
		return err != unix.EAGAIN
	})
	if waitErr != nil {
		return 0, waitErr
	}
	return b[0], err
}

// readable reports whether input, or its end, waits in the kernel.
func readable(raw syscall.RawConn) bool {
	var b [1]byte
	n, err := 0, error(unix.EAGAIN)
	_ = raw.Control(func(fd uintptr) { n, _, err = unix.Recvfrom(int(fd), b[:], unix.MSG_PEEK|unix.MSG_DONTWAIT) })
	return err == nil && n > 0
}

// ended reports whether the end of the input waits in the kernel: the client has closed the connection, or its half.
func ended(raw syscall.RawConn) bool {
	var b [1]byte
	n, err := 0, error(unix.EAGAIN)
	_ = raw.Control(func(fd uintptr) { n, _, err = unix.Recvfrom(int(fd), b[:], unix.MSG_PEEK|unix.MSG_DONTWAIT) })
	return err == nil && n == 0 || err == unix.ECONNRESET
}
