package registry

import (
	"slices"
	"sync"

	"weed/internal/wire"
	"weed/master/state"
)

// maxPlaceChanges bounds the changes that are remembered. A volume server that has missed more gets the whole list.
const maxPlaceChanges = 1024

// places sends volume servers the addresses of the servers whose address differs from their name. Where each restart brings a new address,
// that is every server. So a server gets only the changes since its last update.
type places struct {
	mu      sync.Mutex
	last    *state.Places // the result of the last change; nil before the first call
	changes []placeChange
}

type placeChange struct {
	before    uint64            // hash of the places that it changed
	addresses map[string]string // by name; "" for a server that came back to the address which is its name
}

// since returns the update for a server that knows the places with the hash heard. It returns nil if that server is up to date.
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
