package child

import (
	"os"
	"strconv"
	"syscall"
	"time"
)

// hangUpTime is how long a child that is about to be killed gets for HangUp.
const hangUpTime = 500 * time.Millisecond

// HangUp ends all TCP connections of a child that is about to exit. The kernel closes no descriptor while a thread of the process is stuck in
// a disk, so the clients would wait for responses that never come.
func HangUp() {
	open, _ := os.ReadDir("/dev/fd") // without it the clients wait for their timeouts
	for _, entry := range open {
		fd, err := strconv.Atoi(entry.Name())
		if err != nil || fd <= syscall.Stderr { // the parent shares these
			continue
		}
		switch peer, _ := syscall.Getpeername(fd); peer.(type) {
		case *syscall.SockaddrInet4, *syscall.SockaddrInet6:
			_ = syscall.Shutdown(fd, syscall.SHUT_RDWR) // the client may have gone
		}
	}
}

func (p *Process) endsWithin(patience time.Duration) bool {
	select {
	case <-p.done:
		return true
	case <-time.After(patience):
		return false
	}
}
