package registry

import (
	"slices"
	"sync"

	"weed/internal/wire"
	"weed/master/state"
)

// maxPlaceChanges bounds the changes that are remembered. A volume server that has missed more is told everything.
const maxPlaceChanges = 1024

// places tells volume servers where others are that are not at the address which is their name. Where each restart brings
// a new address there are as many as servers, so that each is told only what has changed since it heard.
type places struct {
	mu      sync.Mutex
	last    *state.Places // that the last change led to; nil before the first question
	changes []placeChange
}

type placeChange struct {
	before    uint64            // hash of the places that it changed
	addresses map[string]string // by name; "" for a server that came back to the address which is its name
}

// since returns what a server is to be told that has heard of places with a hash; nil for nothing.
func (p *places) since(heard uint64, now *state.Places) *wire.Places {
	if heard == now.Hash {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last != nil && p.last != now {
		p.changes = append(p.changes, placeChange{p.last.Hash, difference(p.last, now)})
		p.changes = p.changes[max(len(p.changes)-maxPlaceChanges, 0):]
	}
	p.last = now
	told := &wire.Places{Hash: now.Hash, Addresses: map[string]string{}}
	first := slices.IndexFunc(p.changes, func(c placeChange) bool { return c.before == heard })
	if heard == 0 || first < 0 {
		for server, at := range now.Of {
			told.Addresses[string(server)] = at.Address
		}
		return told
	}
	told.Since = heard
	for _, c := range p.changes[first:] {
		for server, address := range c.addresses {
			told.Addresses[server] = address
		}
	}
	return told
}

// difference returns the servers that are at another address than before.
func difference(before, now *state.Places) map[string]string {
	changed := map[string]string{}
	for server, at := range now.Of {
		if before.Of[server].Address != at.Address {
			changed[string(server)] = at.Address
		}
	}
	for server := range before.Of {
		if _, moved := now.Of[server]; !moved {
			changed[string(server)] = ""
		}
	}
	return changed
}
