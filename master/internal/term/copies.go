package term

import (
	"cmp"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/remains"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// WarnOfPlacement logs a volume that has all its copies, but violates its placement because its files were moved.
func (t *Term) WarnOfPlacement(v *state.Volume) {
	at := t.SpreadOf(v.Members)
	if at.Servers < v.Copies() || at.Keeps(v.Placement) {
		return
	}
	t.Log.Warn("the copies of a volume break its placement: its files were moved", "volume", uint32(v.ID),
		"replication", v.Placement.String(), "dataCenters", at.DataCenters, "racks", at.Racks, "members", t.AddressesOf(v.Members))
}

// HasCopy reports whether a server has reported a copy of a volume, as a member or as an orphan replica.
func (t *Term) HasCopy(id blob.VolumeID, server string) bool {
	return t.Tree.Presence(id, server).Holds ||
		slices.ContainsFunc(t.Tree.Strays(id), func(s topology.Stray) bool { return s.At.Name == server })
}

// Deserted reports whether no member has a copy of the volume, and no member is expected back with a copy.
func (t *Term) Deserted(v *state.Volume) bool {
	for _, member := range v.Members {
		p := t.Tree.Presence(v.ID, string(member))
		switch {
		case p.Here && (p.Holds || !p.Heard):
			return false
		case !p.Here && !p.LastSeen.IsZero() && t.Now().Sub(p.LastSeen) < SilencePulses*t.Cfg.Pulse:
			return false
		}
	}
	return true
}

// SilencePulses is the number of heartbeat intervals for which a silent member that did not say goodbye is expected back. After that,
// another server's copy may take its place.
const SilencePulses = 6

// LostEnd reports whether the primary of a volume has lost the end of its log. Such a primary refuses to create copies.
func (t *Term) LostEnd(v *state.Volume) bool { return slices.Contains(t.LostEnds(v), v.Primary) }

// LostEnds returns the members that have lost the end of their log.
func (t *Term) LostEnds(v *state.Volume) (members []state.ServerID) {
	t.Tree.BlockedCopies(v.ID, func(at *topology.Location, causes wire.ReadOnlyCauses, _ string) {
		if causes.Has(wire.ReadOnlyLostEnd) {
			members = append(members, state.ServerID(at.Name))
		}
	})
	return members
}

// RecordLayout reads the layout of a copy. It returns false if the layout is not valid in a record.
func RecordLayout(info *wire.VolumeInfo) (state.Layout, bool) {
	key, err := topology.KeyOf(info)
	ok := err == nil && info.Version >= 1 && info.Version <= 3 &&
		key.Placement == blob.PlacementFromByte(key.Placement.Byte())
	return state.Layout{Collection: key.Collection, Placement: key.Placement, TTL: key.TTL, DiskVersion: uint8(info.Version)}, ok
}

// Fitting returns the copies that match a volume's layout.
func Fitting(v *state.Volume, orphans []topology.Stray) (copies []topology.Stray) {
	for _, s := range orphans {
		// Only a former member can have an earlier placement. Any other copy with blobs comes from another store.
		if of, ok := RecordLayout(&s.Info); ok && v.Matches(of) && (of.Placement == v.Placement || !NeverMember(&s.Info)) {
			copies = append(copies, s)
		}
	}
	return copies
}

// Newer reports whether a copy has a later epoch than the volume's record. It also compares the epoch in which the copy was whole, because a
// copy is sent the new epoch after its volume has started over.
func Newer(info *wire.VolumeInfo, v *state.Volume) bool {
	return remains.Later(info.CopyEpoch, v.Epoch) || remains.Later(info.WholeIn, v.Epoch)
}

// NeverMember reports whether a copy has had blobs, but was never a whole member of a group.
func NeverMember(info *wire.VolumeInfo) bool { return info.WholeIn == 0 && info.MaxKey > 0 }

// betterCopy orders copies: first by the epoch in which they were whole, then by their epoch, then by the length of their
// logs. A rotation among servers breaks the last tie, so that all masters choose the same and spread their choices.
func betterCopy(a, b *wire.VolumeInfo) int {
	return -cmp.Or(cmp.Compare(a.WholeIn, b.WholeIn), cmp.Compare(a.CopyEpoch, b.CopyEpoch),
		topology.ExtentOf(a).Compare(topology.ExtentOf(b)))
}

// Best returns the best of some copies, which must be sorted by server.
func Best(copies []topology.Stray) topology.Stray {
	copies = slices.Clone(copies)
	slices.SortStableFunc(copies, func(a, b topology.Stray) int { return betterCopy(&a.Info, &b.Info) })
	equals := 1
	for equals < len(copies) && betterCopy(&copies[0].Info, &copies[equals].Info) == 0 {
		equals++
	}
	return copies[int(copies[0].Info.ID)%equals]
}

// SoleMember returns the change that leaves one server as the only member of a volume.
func SoleMember(v *state.Volume, server string) state.GroupChange {
	only := state.ServerID(server)
	return state.GroupChange{ID: v.ID, Epoch: v.Epoch, Group: state.Group{Primary: only, Members: []state.ServerID{only}}}
}

// A CopyKey names the copy of a volume on a server.
type CopyKey struct {
	Volume blob.VolumeID
	Server state.ServerID
}
