package node

import (
	"fmt"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
)

// DiskVersion is the version of the needles in new volumes.
const DiskVersion = 3

// VolumeOrColumn returns the record of a volume. It describes a column as a volume with one copy, for lookups, reports and vacuums.
// No command accepts that description.
func (n *Node) VolumeOrColumn(id blob.VolumeID) (*state.Volume, bool) {
	if v, ok := n.Machine.Volume(id); ok {
		return v, true
	}
	s := n.Machine.View().SetOf(id)
	if s == nil || n.Machine.View().Removed(id) {
		return nil, false
	}
	c := s.Columns[id-s.First]
	v := &state.Volume{ID: id, Layout: state.Layout{Collection: s.Collection, DiskVersion: DiskVersion}, State: s.State, Epoch: c.Epoch}
	if c.Holder != "" {
		v.Group = state.Group{Primary: c.Holder, Members: []state.ServerID{c.Holder}}
	}
	return v, true
}

// RefuseColumn returns ErrRefused if a command for one volume names a column.
func (n *Node) RefuseColumn(id blob.VolumeID) error {
	s := n.Machine.View().SetOf(id)
	if s == nil || s.Columns[id-s.First].Ordinary {
		return nil
	}
	return fmt.Errorf("%w: the volumes %d to %d hold the stripes of large objects together, and the masters repair and move them by themselves. "+
		"To empty a disk, drain it", ErrRefused, s.First, s.VolumeID(len(s.Columns)-1))
}

// LocateSet converts a set's record for clients. It includes holders that are down, so that all masters say the same.
func (n *Node) LocateSet(s *state.Set) *wire.SetLocation {
	at := &wire.SetLocation{Set: s.ID, First: uint32(s.First), Data: s.Scheme.Data, Parity: s.Scheme.Parity, Columns: make([]wire.ColumnLocation, len(s.Columns))}
	for i, c := range s.Columns {
		at.Columns[i].Epoch, at.Columns[i].Ordinary = c.Epoch, c.Ordinary
		if v, ok := n.Machine.Volume(s.VolumeID(i)); ok && c.Ordinary {
			c.Holder = v.Primary
		}
		if server, ok := n.Machine.Server(c.Holder); ok && n.AddressOf(c.Holder) != state.Nowhere && LossIn(server) == NotLost {
			at.Columns[i].URL, at.Columns[i].PublicURL = n.AddressOf(c.Holder), server.PublicURL
		}
	}
	return at
}

// ColumnOf converts a set's record for the volume server of a column.
func ColumnOf(s *state.Set, epoch uint64, phase wire.ColumnPhase) wire.Column {
	return wire.Column{Set: s.ID, Epoch: epoch, First: uint32(s.First), Data: uint8(s.Scheme.Data), Parity: uint8(s.Scheme.Parity),
		Replication: s.Placement.Byte(), Phase: phase}
}

// SetIsRemoved reports whether the very set of a column has had a record. Its data volumes may have outlived it, so the parity tells that.
func (n *Node) SetIsRemoved(view *state.View, c wire.Column) bool {
	return view.Removed(blob.VolumeID(c.First)+blob.VolumeID(c.Data)) && n.KnownSets.Has(c.Set)
}

// SetIDsAreTaken reports whether the set of a column can't get a new record, because its volume ids are or were in use. A data column
// may have become a volume of the same collection.
func SetIDsAreTaken(view *state.View, info *wire.VolumeInfo) bool {
	c := &info.Column
	for position := range int(c.Data) + int(c.Parity) {
		id, isParity := blob.VolumeID(c.First)+blob.VolumeID(position), position >= int(c.Data)
		v, ok := view.Volume(id)
		if view.SetOf(id) != nil || isParity && (ok || view.Removed(id)) || ok && v.Collection != info.Collection {
			return true
		}
	}
	return false
}
