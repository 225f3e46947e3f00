// Package moveport finds other ports for a server whose default ports are in use.
//
// A port that has moved is recorded in the store's directories, and stays where it is while it is free. So the program that had the
// default port also gets it after a reboot. The record is only a preference: the store's servers follow a change of their addresses.
package moveport

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/pflag"

	"weed/internal/http/httpx"
)

// Moves are ports by the names of their flags.
type Moves map[string]int

// Parse reads the result of Moves.String, and skips what is damaged.
func Parse(text string) Moves {
	moves := Moves{}
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		if port, err := strconv.ParseUint(value, 10, 16); err == nil && port > 0 && strings.HasSuffix(strings.ToLower(name), "port") {
			moves[name] = int(port)
		}
	}
	return moves
}

// String returns a word such as volume.port=21000 for each port.
func (m Moves) String() string {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(m)) {
		words = append(words, name+"="+strconv.Itoa(m[name]))
	}
	return strings.Join(words, " ")
}

// Apply sets the flags.
func (m Moves) Apply(flags *pflag.FlagSet) (err error) {
	for name, port := range m {
		err = errors.Join(err, flags.Set(name, strconv.Itoa(port)))
	}
	return err
}

// Ports move into this range. Few programs use it, and the kernel gives higher ports to outgoing connections.
const firstSpare, lastSpare, spareStep = 21000, 26000, 10

// A Chooser gives out the ports of one process.
type Chooser struct {
	used  []int
	marks marks
}

// Avoid keeps a row of ports for a flag that names it.
func (c *Chooser) Avoid(first, count int) {
	for i := range count {
		c.used = append(c.used, first+i)
	}
}

// Take reserves a row of ports, unless one of them is in use.
func (c *Chooser) Take(host string, first, count int) bool {
	var row marks
	for port := first; port < first+count; port++ {
		address := net.JoinHostPort(host, strconv.Itoa(port))
		// Two stores that start at the same moment both find a port free. Only one gets its mark.
		if slices.Contains(c.used, port) || !row.add(markOf(address)) || inUse(address) {
			row.remove()
			return false
		}
	}
	c.marks = append(c.marks, row...)
	c.Avoid(first, count)
	return true
}

// inUse leaves other errors to the server, because another port would not help.
func inUse(address string) bool {
	ln, err := httpx.Listen(address)
	if err == nil {
		_ = ln.Close() // nobody has connected
	}
	return errors.Is(err, syscall.EADDRINUSE)
}

// TakeSpare reserves a free row, and returns its first port.
func (c *Chooser) TakeSpare(host string, count int) (int, error) {
	for first := firstSpare; first < lastSpare; first += spareStep {
		if c.Take(host, first, count) {
			return first, nil
		}
	}
	return 0, fmt.Errorf("its port is in use, and so are the ports from %d to %d: name a free port", firstSpare, lastSpare)
}

// Close gives up the reservations, and ends Publish.
func (c *Chooser) Close() { c.marks.remove() }
