package child

import (
	"errors"
	"io"
	"net"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	if os.Getenv(Variable) == "" {
		os.Exit(m.Run())
	}
	// The child greets one client, and never finishes that request.
	signal.Ignore(syscall.SIGTERM)
	parent, err := Attach()
	if err != nil {
		panic(err)
	}
	conn := <-parent.passed
	_, _ = conn.Write([]byte{1})
	_, _ = io.Copy(io.Discard, conn)
}

// The test keeps a descriptor of the connection open, as the kernel does for a process that is stuck in a disk.
func TestChildHangsUpWhenItsLinkCloses(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(err)
	client, err := net.Dial("tcp", ln.Addr().String())
	must(err)
	defer client.Close()
	kept, err := ln.AcceptTCP()
	must(err)
	defer kept.Close()
	p, err := Start("stuck", "stuck", ln)
	must(err)
	defer p.Stop(0)
	must(errors.Join(p.Pass(kept), client.SetDeadline(time.Now().Add(time.Minute))))
	_, err = client.Read(make([]byte, 1))
	must(errors.Join(err, p.link.CloseWrite()))
	_, err = io.Copy(io.Discard, client)
	must(err)
}
