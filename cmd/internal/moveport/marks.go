package moveport

import (
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// marks are abstract Unix sockets, of which only the names count. Like a port, such a name belongs to a network namespace, and ends with
// its process. So containers on the host's network see each other's marks. Other systems than Linux have none.
type marks []net.Listener

func markOf(address string) string {
	return fmt.Sprintf("@weed-port-%08x", crc32.ChecksumIEEE([]byte(address)))
}

// add reports false if another process has the mark.
func (m *marks) add(name string) bool {
	if runtime.GOOS != "linux" {
		return true
	}
	ln, err := net.Listen("unix", name)
	if err == nil {
		*m = append(*m, ln)
	}
	return !errors.Is(err, syscall.EADDRINUSE)
}

func (m *marks) remove() {
	for _, ln := range *m {
		_ = ln.Close() // it has no data
	}
	*m = nil
}

// Publish shows the moves to a health check of any user. gateway is the address of the server's S3 port, which never moves.
func (c *Chooser) Publish(gateway string, moves Moves) {
	for word := range strings.FieldsSeq(moves.String()) {
		c.marks.add(markOf(gateway) + "/" + word)
	}
}

// Published returns what the server with this gateway has given to Publish. Any user can forge it, so no key may be sent to these ports.
func Published(proc, gateway string) Moves {
	sockets, _ := os.ReadFile(filepath.Join(proc, "net/unix")) // without the list, the default ports are checked
	var words []string
	prefix := markOf(gateway) + "/"
	for field := range strings.FieldsSeq(string(sockets)) {
		if word, found := strings.CutPrefix(field, prefix); found {
			words = append(words, word)
		}
	}
	return Parse(strings.Join(words, " "))
}
