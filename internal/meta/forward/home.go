package forward

import "weed/internal/cluster/clusterid"

// home keeps a client with the group of its own store. Another group may respond at the address of a stopped member, such as the trial of a
// backup, which has the same secret. Its term says nothing about the terms of the own group.
type home struct {
	line clusterid.Line // 0 until a leader with a store was chosen
	link *link          // to the leader that was chosen last
}

// hear takes the next status of a connection. The member is still the same process, so a new id is a change of the own metadata.
func (h *home) hear(before, now *peer) {
	if before != nil && before.status.line() == h.line && h.line.Differs(now.status.line()) {
		h.line = now.status.line()
	}
}

// choose notes the leader that the client uses.
func (h *home) choose(p *peer) {
	if h.link = p.link; h.line == 0 {
		h.line = p.status.line()
	}
}

// admits reports whether a member belongs to the own group. peers are all connections, and untried counts the addresses whose first
// connection is still being opened.
func (h *home) admits(member *peer, peers map[string]*peer, untried int) bool {
	line := member.status.line()
	switch {
	case !member.status.NamesStore, member.link == h.link, member.address == localAddress:
		return true
	case h.line != 0:
		return line == h.line
	}
	// A client that has just started goes by the most members. A member without a store is still empty, and may belong to any group.
	own, others := 0, untried
	for _, p := range peers {
		if p != nil && p.status.line() == line {
			own++
		} else if p != nil && p.status.line() != 0 {
			others++
		}
	}
	return own > others
}

func (s *Status) line() clusterid.Line { return clusterid.Line(s.Store) }
