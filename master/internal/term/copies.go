package term

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// WarnOfPlacement logs a volume that has all its copies, but violates its placement because its files were moved.
func (t *Term) WarnOfPlacement(v *state.Volume) {
	var places []topology.Location
	centers := map[string]bool{}
	for _, member := range v.Members {
		if s, ok := t.Machine.Server(member); ok {
			places, centers[s.DataCenter] = append(places, t.LocationOf(s)), true
		}
	}
	if len(v.Members) >= v.Copies() && !topology.AreApart(v.Placement, places) {
		t.Log.Warn("the copies of a volume break its placement: its files were moved", "volume", uint32(v.ID),
			"replication", v.Placement.String(), "dataCenters", len(centers), "members", t.AddressesOf(v.Members))
	}
}

// Presence is Tree.Presence, except that a lost server counts as having reported empty.
func (t *Term) Presence(id blob.VolumeID, server state.ServerID) topology.Presence {
	p := t.Tree.Presence(id, string(server))
	if !p.Heard && t.LossOf(server) != node.NotLost {
		return topology.Presence{Here: true, Heard: true, Hailed: true}
	}
	return p
}

// Deserted reports whether no member has a copy of the volume, and no member is expected back with a copy.
func (t *Term) Deserted(v *state.Volume) bool {
	for _, member := range v.Members {
		p := t.Presence(v.ID, member)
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
