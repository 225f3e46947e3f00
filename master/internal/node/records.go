package node

import (
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// Served reports whether clients are sent to a volume: it has been created, and is not being deleted.
func Served(v *state.Volume) bool { return v.State == state.Writable || v.State == state.ReadOnly }

const GivenUp = "given up"

// HasReported reports whether a server has sent a heartbeat since the masters' current records began.
func HasReported(s *state.Server) bool { return s.DataCenter != "" }

// IsGivenUp reports whether an operator has said that a missing server is gone for good.
func IsGivenUp(s *state.Server) bool { return !HasReported(s) && s.Rack == GivenUp }

// GroupOf converts a volume's record for the topology.
func GroupOf(v *state.Volume) topology.Group {
	g := topology.Group{
		Epoch:   v.Epoch,
		Key:     topology.LayoutKey{Collection: v.Collection, Placement: v.Placement, TTL: v.TTL},
		Members: make([]string, len(v.Members)), Open: Served(v), ReadOnly: v.State == state.ReadOnly,
		AnyPlacement: v.Change.Exists(), Sealed: v.Coding().Sealed,
	}
	for i, member := range v.Members {
		g.Members[i] = string(member)
	}
	return g
}

// ChangeOf is the change that results in a configuration.
func ChangeOf(c *wire.VolumeConfig) state.GroupChange {
	change := state.GroupChange{ID: blob.VolumeID(c.ID), Epoch: c.Epoch - 1, Group: state.Group{Primary: state.ServerID(c.Primary)}}
	for _, member := range c.Members {
		change.Members = append(change.Members, state.ServerID(member))
	}
	return change
}

// ConfigOf converts a volume's record for volume servers.
func ConfigOf(v *state.Volume) *wire.VolumeConfig {
	c := &wire.VolumeConfig{ID: uint32(v.ID), Epoch: v.Epoch, Primary: string(v.Primary), Copies: v.Copies(),
		Members: make([]string, len(v.Members))}
	for i, member := range v.Members {
		c.Members[i] = string(member)
	}
	return c
}
