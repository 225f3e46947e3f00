//go:build !linux

package tcpwatch

import "syscall"

// readState knows nothing: other systems don't tell when the other end has answered last. They end a write to one that is
// gone by themselves, after some minutes.
func readState(syscall.RawConn) (State, bool) { return State{}, false }

// limitUnsent leaves the queues to the system.
func limitUnsent(syscall.RawConn, int) {}
