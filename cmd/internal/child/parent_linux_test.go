package child

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"weed/internal/test/freeport"
)

// TestListenAgain: the parent keeps the socket open, but the port must refuse clients while the child does not serve.
func TestListenAgain(t *testing.T) {
	address := freeport.Addr(t)
	parents, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = parents.Close() })
	var p Parent
	if p.socket, err = parents.(*net.TCPListener).File(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.socket.Close() })
	for round := range 2 {
		ln, err := p.Listen()
		if err != nil {
			t.Fatal(err)
		}
		client, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		served, err := ln.Accept()
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if err := errors.Join(client.Close(), served.Close(), ln.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("round %d: a connection to the closed port gives %v, and should be refused", round, err)
		}
	}
}
