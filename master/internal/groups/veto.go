package groups

import (
	"slices"

	"weed/internal/blob"
	"weed/master/state"
)

// Veto keeps a server from becoming a member of a volume until lift is called. When Veto returns, no such change is in flight.
func (g *Controller) Veto(id blob.VolumeID, server state.ServerID) (lift func()) {
	g.mu.Lock()
	g.vetoed[id] = server
	g.mu.Unlock()
	g.swaps.settle()
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.vetoed, id)
	}
}

// vetoes reports whether a group has a new member that is under a veto.
func (g *Controller) vetoes(v *state.Volume, next *state.Group) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	server, ok := g.vetoed[v.ID]
	return ok && slices.Contains(next.Members, server) && !slices.Contains(v.Members, server)
}
