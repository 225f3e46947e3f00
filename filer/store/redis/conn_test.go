package redis

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"weed/filer/store"
	"weed/filer/store/storetest"
)

// TestCallsAreSentOnce: a server that reads a change and breaks the connection off may have applied it, so it never sees the
// change again, and the caller is told that the outcome is unknown.
func TestCallsAreSentOnce(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var changes atomic.Int32
	var served sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); served.Wait() })
	served.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			served.Go(func() {
				defer conn.Close()
				for in := bufio.NewReader(conn); ; {
					command, err := readCommand(in)
					switch {
					case err != nil:
						return
					case command[0] == "GET":
						_, _ = io.WriteString(conn, "$1\r\n1\r\n")
					case command[0] == "PING":
						_, _ = io.WriteString(conn, "+PONG\r\n")
					case command[0] == "DEL":
						_, _ = io.WriteString(conn, ":0\r\n")
					default:
						changes.Add(1)
						return
					}
				}
			})
		}
	})
	s, err := Open(t.Context(), Config{Addr: listener.Addr().String()}, storetest.Options())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	for n := range int32(3) {
		if _, err := s.Put(t.Context(), "/f", 0, store.Record{}, store.Effects{}); !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("a call that broke off: %v", err)
		}
		if got := changes.Load(); got != n+1 {
			t.Fatalf("%d calls were sent %d times", n+1, got)
		}
	}
}

// readCommand reads an array of strings as clients send it.
func readCommand(in *bufio.Reader) ([]string, error) {
	var n, size int
	if _, err := fmt.Fscanf(in, "*%d\r\n", &n); err != nil {
		return nil, err
	}
	command := make([]string, n)
	for i := range command {
		if _, err := fmt.Fscanf(in, "$%d\r\n", &size); err != nil {
			return nil, err
		}
		text := make([]byte, size+len("\r\n"))
		if _, err := io.ReadFull(in, text); err != nil {
			return nil, err
		}
		command[i] = string(text[:size])
	}
	return command, nil
}
