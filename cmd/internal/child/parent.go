package child

import (
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// Parent is the parent, as its child sees it.
type Parent struct {
	Poked   chan os.Signal // by Process.Poke
	Reloads chan os.Signal // by Process.Reload, or by a SIGHUP for this process or its group
	link    *net.UnixConn
	socket  *os.File
	passed  chan net.Conn
}

// Attach connects a child with its parent. When the parent ends, the process exits at once, as if the machine had crashed.
func Attach() (*Parent, error) {
	link, err := linkAt(linkFile)
	if err != nil {
		return nil, fmt.Errorf("the environment variable %s is only for the processes that weed server -disks starts: %w", Variable, err)
	}
	signal.Ignore(syscall.SIGINT) // Ctrl-C reaches the whole process group, and the parent stops its children in order
	p := &Parent{Poked: make(chan os.Signal, 1), Reloads: make(chan os.Signal, 1), link: link,
		socket: os.NewFile(listenerFile, "listener"), passed: make(chan net.Conn, 128)}
	signal.Notify(p.Poked, syscall.SIGUSR1)
	signal.Notify(p.Reloads, syscall.SIGHUP)
	go p.receive()
	return p, nil
}

// SetName gives this process the short name that top shows. Linux would call it "exe", and keeps 15 bytes.
func SetName(name string) {
	_ = os.WriteFile("/proc/self/comm", []byte(name), 0) // other systems have no such file
}

func (p *Parent) receive() {
	message, control := make([]byte, 1), make([]byte, syscall.CmsgSpace(4))
	for {
		n, controlBytes, _, _, err := p.link.ReadMsgUnix(message, control)
		if err != nil || n == 0 {
			HangUp()
			os.Exit(1)
		}
		if message[0] == reloadMessage {
			select {
			case p.Reloads <- syscall.SIGHUP:
			default: // a reload is pending already
			}
		} else if conn := connectionIn(control[:controlBytes]); conn != nil {
			select {
			case p.passed <- conn:
			default: // nobody accepts, and this loop must still notice the parent's end
				_ = conn.Close()
			}
		}
	}
}

// connectionIn returns nil if the process has no descriptor left.
func connectionIn(control []byte) net.Conn {
	messages, err := syscall.ParseSocketControlMessage(control)
	if err != nil || len(messages) != 1 {
		return nil
	}
	descriptors, err := syscall.ParseUnixRights(&messages[0])
	if err != nil || len(descriptors) != 1 {
		return nil
	}
	f := os.NewFile(uintptr(descriptors[0]), "passed")
	defer f.Close()            //nolint:errcheck // it is a duplicate of a socket
	conn, _ := net.FileConn(f) // nil after an error
	return conn
}

// Say leaves a word that the parent sees with Process.Said.
func (p *Parent) Say(word byte) {
	_, _ = p.link.Write([]byte{word}) // without its parent the process ends anyway
}

// Listen returns the socket that the parent has given to Start. It also yields the connections of Process.Pass.
// Closing the result makes the port refuse connections, so that clients turn to other servers, until the next call of Listen.
func (p *Parent) Listen() (net.Listener, error) {
	raw, err := p.socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	var listenErr error
	err = raw.Control(func(fd uintptr) { listenErr = syscall.Listen(int(fd), math.MaxUint16) }) // the kernel lowers the backlog to its limit
	if err = errors.Join(err, listenErr); err != nil {
		return nil, fmt.Errorf("listen on the port that the parent has opened: %w", err)
	}
	own, err := net.FileListener(p.socket)
	if err != nil {
		return nil, err
	}
	l := &listener{Listener: own, socket: p.socket, passed: p.passed, accepted: make(chan accepted), closed: make(chan struct{})}
	go l.accept()
	return l, nil
}

type accepted struct {
	conn net.Conn
	err  error
}

type listener struct {
	net.Listener
	socket   *os.File
	passed   chan net.Conn
	accepted chan accepted
	closed   chan struct{}
	closing  sync.Once
}

func (l *listener) accept() {
	for {
		conn, err := l.Listener.Accept()
		select {
		case l.accepted <- accepted{conn, err}:
		case <-l.closed:
			if err == nil {
				_ = conn.Close()
			}
			return
		}
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.passed:
		return conn, nil
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() (err error) {
	l.closing.Do(func() {
		close(l.closed)
		err = l.Listener.Close()
		refuseConnections(l.socket)
	})
	return err
}
