package client

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"weed/internal/wire"
)

// The port of a machine with -disks leads to a master that is ending, and then to another one.
func TestDiskCommandOutlastsItsMaster(t *testing.T) {
	for name, reset := range map[string]bool{"closed": false, "reset": true} {
		var commands atomic.Int32
		master := serveRaw(t, func(n int, nc net.Conn, br *bufio.Reader) {
			for r := readRequest(br); r != nil; r = readRequest(br) {
				if n == 0 || strings.HasPrefix(r.URL.Path, "/disk/") && commands.Add(1) == 1 {
					if tcp, ok := nc.(*net.TCPConn); ok && reset {
						_ = tcp.SetLinger(0)
					}
					return
				}
				_, _ = io.WriteString(nc, "HTTP/1.1 200 OK\r\nContent-Length: 13\r\n\r\n"+`{"done":true}`)
			}
		})
		c, _ := newTestClient(t, Config{Masters: []string{master}})
		answer, err := c.CommandDisk(t.Context(), "127.0.0.1:1", wire.DiskCommand{Op: wire.DiskReplace, Dir: "/mnt/a"})
		if err != nil || !answer.Done || commands.Load() != 2 {
			t.Errorf("%s: %+v after %d commands: %v", name, answer, commands.Load(), err)
		}
	}
}
