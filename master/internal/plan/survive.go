package plan

import (
	"slices"

	"weed/internal/blob"
	"weed/master/state"
)

// widestScheme is for a cluster that is to survive two losses, and has wideFrom disks or machines. Each volume then skips two of them, so
// the cluster heals two losses by itself.
var widestScheme = state.Scheme{Data: 10, Parity: 2}

const wideFrom = 14

// autoSchemesFor returns the schemes that auto tries in this cluster, in order.
func (c *Cluster) autoSchemesFor(p blob.Placement) []state.Scheme {
	schemes := autoSchemes(p.Copies())
	if c.Wide && p.Copies()-1 <= widestScheme.Parity && c.units() >= wideFrom {
		return slices.Insert(schemes, 0, widestScheme)
	}
	return schemes
}

// units counts the machines of a cluster, or the disks of a single machine.
func (c *Cluster) units() int {
	var names []state.ServerID
	for _, s := range c.Servers {
		if s.Presence != Gone && !s.Draining {
			names = append(names, s.Name)
		}
	}
	if machines := len(c.byMachine(names)); machines > 1 {
		return machines
	}
	return len(names)
}

// FinalScheme returns the scheme that a new volume with the default placement gets in the end. It is zero if the volume keeps its copies.
func (c *Cluster) FinalScheme() state.Scheme {
	if c.Flag.Encodes() {
		staying := slices.DeleteFunc(slices.Clone(c.Servers), func(s *Server) bool { return s.Draining || s.Presence == Gone || s.isForgotten() })
		for _, scheme := range c.schemesFor(c.Default) {
			if scheme.Shards() <= len(staying) {
				return scheme
			}
		}
	}
	return state.Scheme{}
}

// schemesFor returns the schemes that new volumes with a placement try, in order. The machines suffice for each of them.
func (c *Cluster) schemesFor(p blob.Placement) []state.Scheme {
	schemes := c.autoSchemesFor(p)
	if c.Flag.Mode == state.Named {
		schemes = []state.Scheme{c.Flag.Scheme}
	}
	f := c.placer(p, nil)
	return slices.DeleteFunc(schemes, func(s state.Scheme) bool { return s.Parity < p.Copies()-1 || f.outgrown(s) })
}
