package forward

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"

	"weed/filer/store"
	"weed/internal/meta/format"
)

var _ format.Census = (*Client)(nil)

// errLockedOut is what a server of release 0.3.0 gets for every operation on a store with a later format.
var errLockedOut = fmt.Errorf("%w: the metadata store is new, or store.upgrade has raised the format, and weed 0.3.0 can't use it: upgrade weed on this server",
	store.ErrUnavailable)

// beforeStripes marks the context of a call from a release up to 0.6.0. Such a server would take a column for an ordinary volume.
type beforeStripes struct{}

var errBeforeStripes = fmt.Errorf("%w: the metadata store has a format that weed 0.6.0 and older can't use: upgrade weed on this server", store.ErrUnavailable)

var opOutdated = define(22, reads, func(ctx context.Context, l leader, to *format.Number) ([]string, error) {
	outdated, err := l.Members.Outdated(ctx, *to)
	outdated = append(outdated, l.server.OlderClients(*to)...)
	slices.Sort(outdated)
	return outdated, err
})

// OlderClients describes the connected filers and gateways that do not know a format.
func (s *Server) OlderClients(to format.Number) (older []string) {
	for _, link := range s.connected() {
		if theirs := link.theirs.Load(); theirs != nil && theirs.format < to {
			host, _, _ := net.SplitHostPort(link.conn.RemoteAddr().String()) // the port of a client means nothing to an operator
			older = append(older, "a filer or gateway on "+host+" runs an older release")
		}
	}
	slices.Sort(older)
	return slices.Compact(older)
}

// Outdated implements format.Census. The leader asks the members, and knows its clients.
func (c *Client) Outdated(ctx context.Context, to format.Number) ([]string, error) {
	outdated, err := opOutdated.call(ctx, c, to)
	if p := c.current.Load(); err != nil && p != nil && p.link.theirs.Load().format < to { // it does not know the question
		return []string{"the member " + p.address + " runs an older release"}, nil
	}
	return outdated, err
}

// Probe returns the latest format that the member at the other end of a new connection knows.
func Probe(conn net.Conn) (format.Number, error) {
	var header [headerBytes]byte
	_, err := (watchedConn{conn}).Write([]byte{Protocol})
	if err == nil {
		_, err = io.ReadFull(watchedConn{conn}, header[:]) // a member begins with its status
	}
	f, _ := parseHeader(&header)
	return f.abilities().format, err
}
