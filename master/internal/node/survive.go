package node

import (
	"cmp"

	"weed/internal/blob"
	"weed/master/state"
)

// Losses returns how many disks or machines the cluster is to survive, or 0 if no operator has chosen. The record wins over the flag.
func (n *Node) Losses() int { return cmp.Or(n.Machine.Survive().Losses, n.Cfg.Survive) }

// DefaultPlacement returns the placement of blobs whose assign names none.
func (n *Node) DefaultPlacement() blob.Placement { return n.PlacementFor(n.Losses()) }

// PlacementFor returns the configured placement with enough copies for so many losses. The new copies are as far apart as the nearest
// of the configured copies, because the cluster may have only one server in each rack.
func (n *Node) PlacementFor(losses int) blob.Placement {
	p := n.Cfg.DefaultReplication
	switch lacking := uint8(max(losses+1-p.Copies(), 0)); {
	case p.Servers > 0 || p.Copies() == 1:
		p.Servers += lacking
	case p.Racks > 0:
		p.Racks += lacking
	default:
		p.DataCenters += lacking
	}
	return p
}

// ErasurePolicy returns the policy of volumes whose collection has none. wide says that it follows from Losses, and may take wider schemes.
func (n *Node) ErasurePolicy() (p state.Policy, wide bool) { return n.ErasurePolicyFor(n.Losses()) }

// ErasurePolicyFor is ErasurePolicy for a cluster that is to survive so many losses.
func (n *Node) ErasurePolicyFor(losses int) (p state.Policy, wide bool) {
	switch {
	case n.Cfg.Erasure.Mode != state.Inherit:
		return n.Cfg.Erasure, false
	case losses > 0:
		return state.Policy{Mode: state.Auto}, losses > 1
	}
	return state.Policy{Mode: state.Off}, false
}
