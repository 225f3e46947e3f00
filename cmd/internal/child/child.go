// Package child runs parts of this program in processes of their own, so that a disk which crashes or blocks one part leaves the others alone.
//
// A child gets a title, the command line and the environment of its parent, and a text that says which part it is. It ends with its parent.
// The parent passes it a listening socket, and can pass it connections that the parent has accepted.
package child

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Variable is the environment variable that says which part a child is.
const Variable = "_WEED_PART"

// The files that a child inherits.
const (
	linkFile     = 3
	listenerFile = 4
)

// The messages that a parent sends over the link. Each is one byte.
const (
	connectionMessage = iota // has the descriptor of a connection attached
	reloadMessage
)

// Process is a child, as its parent sees it.
type Process struct {
	command  *exec.Cmd
	link     *net.UnixConn
	listener *net.TCPListener
	stopping sync.Once
	said     atomic.Uint32
	done     chan struct{}
	err      error // set before done is closed
}

// WithoutTitle returns the arguments of a process without the title that Start has put before them, and whether there was one.
func WithoutTitle(args []string) (rest []string, isChild bool) {
	if len(args) > 1 && strings.HasPrefix(args[0], "[") && strings.HasSuffix(args[0], "]") {
		return args[1:], true
	}
	return args, false
}

// Start starts a child, which lists of processes show with a title. It takes over listener.
func Start(title, part string, listener *net.TCPListener) (_ *Process, err error) {
	p := &Process{listener: listener, done: make(chan struct{})}
	defer func() {
		if err != nil {
			p.release()
		}
	}()
	program := "/proc/self/exe" // an upgrade may have replaced the file
	if runtime.GOOS != "linux" {
		if program, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	theirs, err := p.connect()
	if err != nil {
		return nil, err
	}
	defer theirs.Close() //nolint:errcheck // it is a duplicate of a socket
	socket, err := listener.File()
	if err != nil {
		return nil, err
	}
	defer socket.Close() //nolint:errcheck // it is a duplicate of a socket
	p.command = &exec.Cmd{Path: program, Args: slices.Insert(slices.Clone(os.Args), 1, "["+title+"]"),
		Env: append(os.Environ(), Variable+"="+part), Stdout: os.Stdout, Stderr: os.Stderr,
		ExtraFiles: []*os.File{theirs, socket}}
	if err := p.command.Start(); err != nil {
		return nil, err
	}
	go func() {
		for word := make([]byte, 1); ; p.said.Store(uint32(word[0])) {
			if _, err := p.link.Read(word); err != nil { // the link ends with the child
				break
			}
		}
		p.err = p.command.Wait()
		p.release()
		close(p.done)
	}()
	return p, nil
}

// connect sets the link, and returns its other end.
func (p *Process) connect() (*os.File, error) {
	syscall.ForkLock.RLock() // no other child may inherit an end, or it would outlive the parent
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(ends[0])
		syscall.CloseOnExec(ends[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, fmt.Errorf("create a socket pair: %w", err)
	}
	theirs := os.NewFile(uintptr(ends[1]), "link")
	if p.link, err = linkAt(ends[0]); err != nil {
		return nil, errors.Join(err, theirs.Close())
	}
	return theirs, nil
}

func linkAt(descriptor int) (*net.UnixConn, error) {
	f := os.NewFile(uintptr(descriptor), "link")
	defer f.Close() //nolint:errcheck // it is a duplicate of a socket
	conn, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	link, isUnix := conn.(*net.UnixConn)
	if !isUnix {
		return nil, errors.Join(errors.New("the link is no Unix socket"), conn.Close())
	}
	return link, nil
}

// release frees the port, although a child that is stuck in a disk still has the socket.
func (p *Process) release() {
	if p.link != nil {
		_ = p.link.Close() // it may be closed already
	}
	refuseConnections(p.listener)
	_ = p.listener.Close()
}

// refuseConnections makes a socket stop listening in all processes that have it.
func refuseConnections(socket syscall.Conn) {
	if raw, err := socket.SyscallConn(); err == nil { // it may be closed already
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
	}
}

// Ended reports whether the child has ended, and with which error.
func (p *Process) Ended() (bool, error) {
	select {
	case <-p.done:
		return true, p.err
	default:
		return false, nil
	}
}

// Said returns the last word of Parent.Say, or 0.
func (p *Process) Said() byte { return byte(p.said.Load()) }

// Poke sends on the child's Parent.Poked.
func (p *Process) Poke() {
	_ = p.command.Process.Signal(syscall.SIGUSR1) // it may have ended
}

// Reload sends on the child's Parent.Reloads. It uses the link, because SIGHUP would kill a child that has only just started.
func (p *Process) Reload() error {
	_ = p.link.SetWriteDeadline(time.Now().Add(time.Second)) // a closed link fails below
	_, err := p.link.Write([]byte{reloadMessage})
	return err
}

// Stop asks the child to end, and kills it after a time. When Stop returns, the child runs no more code, and its port is free.
// The process itself may stay for as long as a disk blocks one of its threads.
func (p *Process) Stop(patience time.Duration) {
	p.stopping.Do(func() {
		_ = p.command.Process.Signal(syscall.SIGTERM) // it may have ended
		if p.endsWithin(patience) {
			return
		}
		_ = p.link.CloseWrite() // the child hangs up and exits, unless it can't run
		if p.endsWithin(hangUpTime) {
			return
		}
		if _ = p.command.Process.Kill(); !p.endsWithin(time.Second - hangUpTime) {
			p.release()
		}
	})
}

// Pass gives the child a connection. The caller still has to close its own descriptor.
func (p *Process) Pass(conn *net.TCPConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	_ = p.link.SetWriteDeadline(time.Now().Add(time.Second)) // a closed link fails below
	if controlErr := raw.Control(func(fd uintptr) {
		_, _, err = p.link.WriteMsgUnix([]byte{connectionMessage}, syscall.UnixRights(int(fd)), nil)
	}); controlErr != nil {
		return controlErr
	}
	return err
}
