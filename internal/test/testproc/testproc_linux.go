package testproc

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// dieWithParent lets the kernel kill the process when the tests are killed.
func dieWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// pause waits until all threads stand still, which takes a while when they wait for a CPU.
func pause(p *os.Process) error {
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	for {
		var info unix.Siginfo
		err := unix.Waitid(unix.P_PID, p.Pid, &info, unix.WSTOPPED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func resume(p *os.Process) error { return p.Signal(syscall.SIGCONT) }

func unprivileged(id uint32) *syscall.SysProcAttr {
	attr := dieWithParent()
	if os.Geteuid() == 0 {
		attr.Credential = &syscall.Credential{Uid: id, Gid: id}
	}
	return attr
}
