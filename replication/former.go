package replication

import "slices"

// A server can be split, so that each of its directories becomes a server with a new name. The configuration that a copy has kept then
// names the former server. Nobody else has that member's log, so the epoch commits nothing until the masters have replaced the name in
// the next epoch. Until then the copy is outside its group, but stays complete as the member would.

// SetFormer names the server that held this server's copies before a split. It comes before the first NewGroup.
func (l *Leases) SetFormer(former Server) { l.former = former }

// inherits reports whether a copy is the complete log of a member that still has the former name.
func inherits(g *Group) bool {
	c, former := &g.durable.Config, g.leases.former
	return former != "" && !g.durable.Own && !g.failed && c.Has(former) && !c.Has(g.self) && g.wholeIn() == c.Epoch
}

// renames reports whether a configuration replaces a member of the previous configuration. Only the masters do that, after a split.
func renames(old, next *Config) bool {
	return next.Epoch == old.Epoch+1 && len(next.Members) == len(old.Members) && slices.ContainsFunc(next.Members, func(s Server) bool { return !old.Has(s) })
}
