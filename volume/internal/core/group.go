package core

import (
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/replication"
)

// JoinGroup turns a volume into a replicated volume, because its primary wants to bring this copy up to date.
func (n *Node) JoinGroup(id blob.VolumeID) {
	v, ok := n.Store.Volume(id)
	if !ok || v.ColumnState() != nil {
		return
	}
	if _, err := n.Store.Join(v, nil); err != nil {
		n.Log.Error("volume can't be replicated", "volume", id, "err", err)
	}
}

// Configured takes a configuration that the master has on record. A volume of one copy, which is here, needs no
// group.
func (n *Node) Configured(w wire.VolumeConfig) {
	id, c := blob.VolumeID(w.ID), ConfigOf(w)
	self := replication.Server(n.Self.Name)
	r := n.Store.Member(id)
	if r == nil {
		if c.Copies <= 1 && len(c.Members) == 1 && c.Primary == self {
			if v, ok := n.Store.Volume(id); ok && v.SetRecord(c) {
				n.Changed() // until the master hears of it, nothing is assigned to the volume
			}
			return
		}
		n.JoinGroup(id)
		if r = n.Store.Member(id); r == nil {
			return
		}
	}
	r.Configured(c)
}

// epochOf returns the state of a copy, as it is reported to the masters.
func (n *Node) epochOf(id blob.VolumeID) (epoch, wholeIn uint64, inSync bool) {
	if r := n.Store.Member(id); r != nil {
		status := r.Status()
		return status.Config.Epoch, status.WholeIn, status.InSync
	}
	if v, ok := n.Store.Volume(id); ok {
		epoch = v.Record().Epoch
	}
	return epoch, 0, true
}

// Inherits reports whether a copy stands for the server that held it before a split, and in which epoch. The epoch is 0 for the only
// copy of a volume that has no group.
func (n *Node) Inherits(info *wire.VolumeInfo) (epoch uint64, ok bool) {
	if n.Self.Former == "" {
		return 0, false
	}
	if r := n.Store.Member(blob.VolumeID(info.ID)); r != nil {
		status := r.Status()
		return status.Config.Epoch, status.Inherits
	}
	// A copy without blobs may have been created here a moment ago, to be filled.
	return 0, info.CopyEpoch == 0 && info.InSync && info.MaxKey > 0
}

// Leads reports whether this server takes the writes of a volume that is here.
func (n *Node) Leads(id blob.VolumeID) bool {
	r := n.Store.Member(id)
	if r == nil {
		return true
	}
	status := r.Status()
	return status.Role == replication.Primary || string(status.Config.Primary) == n.Self.Name
}

// WireConfig converts the configuration of a volume to its wire form.
func WireConfig(id blob.VolumeID, c replication.Config) wire.VolumeConfig {
	w := wire.VolumeConfig{ID: uint32(id), Epoch: c.Epoch, Primary: string(c.Primary), Copies: c.Copies}
	for _, m := range c.Members {
		w.Members = append(w.Members, string(m))
	}
	return w
}

// ConfigOf is the inverse of WireConfig.
func ConfigOf(w wire.VolumeConfig) replication.Config {
	c := replication.Config{Epoch: w.Epoch, Primary: replication.Server(w.Primary), Copies: w.Copies}
	for _, m := range w.Members {
		c.Members = append(c.Members, replication.Server(m))
	}
	return c
}
