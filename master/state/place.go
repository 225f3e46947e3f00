package state

import (
	"fmt"
	"hash/fnv"
	"io"
	"maps"
)

// Nowhere is the address of a server whose last one is that of another server now.
const Nowhere = "-"

// Place is where a server is that is not at the address which is its name.
type Place struct {
	Address  string // host:port, or Nowhere
	Identity string // that the server keeps in its directories; "" while none is known
}

// Places are the servers that are not at the address which is their name: few, as a rule none. They never change; a
// change makes new ones. No two servers are at one address.
type Places struct {
	// Hash is the same for the same places on all masters, and 0 for none.
	Hash uint64
	Of   map[ServerID]Place
}

var noPlaces = &Places{}

// AddressOf returns the host:port of a server.
func (p *Places) AddressOf(id ServerID) string {
	if len(p.Of) > 0 {
		if at, moved := p.Of[id]; moved {
			return at.Address
		}
	}
	return string(id)
}

// ServerAt returns the server at an address, which is the one of that name unless another is known to be there.
func (p *Places) ServerAt(address string) ServerID {
	for id, at := range p.Of {
		if at.Address == address && address != Nowhere {
			return id
		}
	}
	return ServerID(address)
}

// with returns the places after a server went to another, and whoever was known to be there is nowhere.
func (p *Places) with(id ServerID, at Place, known func(ServerID) bool) *Places {
	next := maps.Clone(p.Of)
	if next == nil {
		next = map[ServerID]Place{}
	}
	if other := p.ServerAt(at.Address); other != id && known(other) && p.AddressOf(other) == at.Address && at.Address != Nowhere {
		next[other] = Place{Address: Nowhere, Identity: next[other].Identity}
	}
	if next[id] = at; at.Address == string(id) {
		delete(next, id)
	}
	return placesOf(next)
}

func placesOf(of map[ServerID]Place) *Places {
	if len(of) == 0 {
		return noPlaces
	}
	p := &Places{Of: of}
	for id, at := range of {
		sum := fnv.New64a()
		_, _ = io.WriteString(sum, string(id)+" "+at.Address) // neither holds a space
		p.Hash += sum.Sum64()                                 // in any order
	}
	p.Hash = max(p.Hash, 1)
	return p
}

// Places returns where the servers are that are not at the address which is their name. It takes no lock.
func (m *Machine) Places() *Places { return m.places.Load() }

func (at Place) check() error {
	if err := ServerID(at.Address).check(); err != nil {
		return err
	}
	return checkText(at.Identity)
}

func (op setPlace) apply(m *Machine) any {
	l := m.live
	if l.known[op.id] == nil {
		return fmt.Errorf("%w: %s", ErrNoServer, op.id)
	}
	at, moved := l.places.Of[op.id]
	if moved && at == op.at || !moved && op.at.Address == string(op.id) {
		return op.at
	}
	l.settle(op.id, op.at)
	m.touched = true
	return op.at
}

// settle puts a server to an address.
func (l *live) settle(id ServerID, at Place) {
	l.places = l.places.with(id, at, func(other ServerID) bool { return l.known[other] != nil })
}
