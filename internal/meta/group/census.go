package group

import (
	"context"
	"errors"
	"fmt"
	"net"

	"weed/internal/meta/format"
	"weed/internal/meta/forward"
)

// raisedByte comes before raftstore.DialByte once the store's format is raised. A member of release 0.3.0 closes such a connection. So it gets
// no rows even if it joins with an empty directory, and can never lead.
const raisedByte = 0x05

// stripesByte takes the place of raisedByte once the format allows stripes. The releases up to 0.6.0 close such a connection.
const stripesByte = 0x06

// dialRaft opens a connection for Raft.
func (r *replica) dialRaft(ctx context.Context, address string) (net.Conn, error) {
	conn, err := r.cfg.Dial(ctx, address)
	if err != nil || !r.machine.files.Load().Raised() {
		return conn, err
	}
	first := byte(raisedByte)
	if r.machine.files.Load().AllowsStripes() {
		first = stripesByte
	}
	if _, err := conn.Write([]byte{first}); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// Outdated implements format.Census for the members. A member that is down counts, because it may come back with an older release.
func (r *replica) Outdated(ctx context.Context, to format.Number) ([]string, error) {
	unknown, older := r.census(ctx, to)
	return append(unknown, older...), ctx.Err()
}

// census describes the peers that can't be asked, and the members that do not know a format.
func (r *replica) census(ctx context.Context, to format.Number) (unknown, older []string) {
	members := r.raft.Members()
	if len(members) < len(r.cfg.Peers) {
		unknown = append(unknown, fmt.Sprintf("only %d of %d peers have joined", len(members), len(r.cfg.Peers)))
	}
	for _, m := range members {
		if m.ID == r.raft.ID() {
			continue
		}
		if known, err := r.probe(ctx, m.ID); err != nil {
			unknown = append(unknown, "the member "+m.ID+" does not respond")
		} else if known < to {
			older = append(older, "the member "+m.ID+" runs an older release")
		}
	}
	return unknown, older
}

func (r *replica) probe(ctx context.Context, address string) (format.Number, error) {
	ctx, cancel := context.WithTimeout(ctx, greetingTime)
	defer cancel()
	conn, err := r.cfg.Dial(ctx, address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return forward.Probe(conn)
}
