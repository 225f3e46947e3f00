package child

import "syscall"

// Terminate asks the child to end, and does not wait. Stop has to follow.
func (p *Process) Terminate() {
	_ = p.command.Process.Signal(syscall.SIGTERM) // it may have ended
}
