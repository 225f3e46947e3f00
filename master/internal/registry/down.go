package registry

import (
	"fmt"
	"slices"
	"time"

	"weed/internal/task/outage"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// DownServer is a volume server that is down, and has copies that have not been replaced elsewhere.
type DownServer struct {
	URL        string `json:"Url"`
	PublicURL  string `json:"PublicUrl"`
	DataCenter string
	Rack       string
	Machine    string `json:",omitempty"`
	Volumes    int    // the number of these copies, as far as the leader knows
	Down       bool
	// DownSinceSecond is in unix seconds. DownEarlier says that the server was already down when this leader's term began.
	DownSinceSecond int64
	DownEarlier     bool `json:",omitempty"`
	// Slow says that the server refuses no connection, and has been silent for less time than a request waits.
	Slow bool `json:",omitempty"`
	// Awaited says that only other servers remember the server, and that masters without records wait for it.
	Awaited bool `json:",omitempty"`
}

// Down returns the servers that are down, sorted by name. It omits servers whose copies are not missed: ForgetServers removes their records.
func (rg *Controller) Down() (servers []DownServer) {
	rg.expiring.RLock()
	defer rg.expiring.RUnlock()
	late := rg.term.Late.Recent(rg.term.Clock.Now())
	for s := range rg.term.Machine.View().Servers() {
		if !node.HasReported(s) && !node.IsGivenUp(s) {
			servers = append(servers, DownServer{URL: rg.term.LastAddressOf(s.ID), Down: true, Awaited: true, DownEarlier: true, DownSinceSecond: rg.term.Started.Unix()})
			continue
		}
		absence, away := rg.term.Tree.AbsenceOf(string(s.ID))
		if !away || node.LossIn(s) == node.Emptied { // nobody should be told to start a replaced server
			continue
		}
		if volumes, missed := rg.missedOf(s.ID, &absence); missed {
			servers = append(servers, DownServer{URL: rg.term.LastAddressOf(s.ID), PublicURL: node.PublicAddress(s), DataCenter: s.DataCenter, Rack: s.Rack,
				Machine: s.Machine, Volumes: volumes, Down: true, DownSinceSecond: absence.Since.Unix(), DownEarlier: absence.Earlier,
				Slow: slices.Contains(late, string(s.ID)) && rg.isBrief(&absence)})
		}
	}
	return servers
}

// WithoutData returns the list of Fronts. A volume server in it may only be slow, like a server with data.
func (rg *Controller) WithoutData() []wire.ServerOverview {
	all, late := rg.Fronts.List(rg.term.Now(), rg.term.Cfg.Pulse), rg.term.Late.Recent(rg.term.Clock.Now())
	for i := range all {
		if s := &all[i]; s.Role == wire.RoleVolume { // only a server whose name is its address gets into the list
			s.Slow = slices.Contains(late, s.Address) && rg.isBrief(&topology.Absence{Since: time.Unix(s.DownSince, 0)})
		}
	}
	return all
}

// isBrief reports whether a server has been silent for less time than a request waits. A machine without power also refuses no connection.
func (rg *Controller) isBrief(absence *topology.Absence) bool {
	return !absence.Earlier && rg.term.Now().Sub(absence.Since)+term.SilentPulses*rg.term.Cfg.Pulse < pause.Limit
}

// missedOf counts the volumes that have too few copies because a server is down. That includes volumes of which the server is no longer a
// member: a primary excludes the server long before there is a new copy.
func (rg *Controller) missedOf(server state.ServerID, absence *topology.Absence) (volumes int, missed bool) {
	view := rg.term.Machine.View()
	volumes = view.ColumnCountOn(server)
	for v := range view.VolumesOn(server) {
		if v.State != state.Deleting {
			volumes++
		}
	}
	for v := range view.ShardsOn(server) {
		if node.Served(v) && !slices.Contains(v.Members, server) {
			volumes++
		}
	}
	for _, id := range absence.Held {
		if v, ok := view.Volume(id); ok && node.Served(v) && len(v.Members) < v.Copies() && !slices.Contains(v.Members, server) &&
			!slices.Contains(v.Coding().Code.Holders, server) {
			volumes++
		}
	}
	if volumes > 0 || !absence.Earlier || rg.term.Tree.Draining(string(server)) {
		return volumes, volumes > 0
	}
	// This leader does not know what the server held. While any volume lacks a copy, that copy may be on this server. But a server whose
	// address another server has taken was replaced, maybe years ago, and nobody should be told to start it.
	return 0, rg.term.Records.AnyLacking() && rg.term.AddressOf(server) != state.Nowhere
}

// DeclareLost records an operator's word that a server is lost permanently. The server is accepted all the same if it returns.
// The error is ErrRefused if the server may be running.
func (rg *Controller) DeclareLost(s *state.Server) error {
	switch p := rg.term.Tree.Presence(0, string(s.ID)); {
	case !node.HasReported(s):
		return rg.to.Recovery.RecordUnheard(string(s.ID), node.GivenUp)
	case p.Heard || p.Here && !rg.term.CatchingUp():
		return fmt.Errorf("%w: the masters are not waiting for server %s, which counts as up. If it has just stopped, repeat the command when server.list shows that",
			node.ErrRefused, rg.term.LastAddressOf(s.ID))
	case node.LossIn(s) != node.NotLost:
		return nil
	}
	return rg.term.RecordLoss(rg.term.Ctx, *s, node.Declared)
}

var notForgotten = outage.Kind{Began: "could not remove the record of a volume server that is gone"}

// ForgetServers removes the records of servers that are down and whose copies are not missed, so that the next leader does not wait for
// them. A server that returns gets a new record. Draining servers and moved servers keep their records, which hold the mark and the name,
// unless they are lost. The last server of a named machine stays too, because the number of machines must not follow from which servers
// are up.
func (rg *Controller) ForgetServers() {
	// An awaited server needs its record, or nobody could give it up.
	if rg.term.Warming() || rg.term.CatchingUp() || rg.to.Recovery.Waits() {
		return
	}
	view, places := rg.term.Machine.View(), rg.term.Machine.Places()
	for s := range view.Servers() {
		absence, away := rg.term.Tree.AbsenceOf(string(s.ID))
		_, moved := places.Of[s.ID]
		loss := node.LossIn(s)
		switch {
		case rg.term.Tree.Serves(string(s.ID)) || view.VolumeCountOn(s.ID)+view.ShardCountOn(s.ID)+view.ColumnCountOn(s.ID) > 0:
			continue
		case places.ServerAt(string(s.ID)) != s.ID: // RemoveServer would take the address from the server that is at this name now
			continue
		case !away && (loss == node.NotLost || node.IsGivenUp(s)), loss == node.NotLost && (moved || rg.term.Tree.Draining(string(s.ID))):
			continue
		}
		if _, missed := rg.missedOf(s.ID, &absence); loss != node.Emptied && (missed || rg.isLastOfMachine(s)) {
			continue
		}
		if node.HasReported(s) && loss == node.NotLost && len(absence.Held) == 0 { // a server that had copies was already shown until those were replaced
			rg.Fronts.Note(wire.Front{Role: wire.RoleVolume, Address: rg.term.AddressOf(s.ID)}, absence.Since)
		}
		_, err := node.Propose(rg.term.Ctx, rg.term.Store, state.RemoveServer(s.ID))
		rg.term.Troubles.Note(&notForgotten, s.ID, err, "server", rg.term.AddressOf(s.ID))
	}
}

// isLastOfMachine reports whether a server names a machine that would no longer count without the server's record.
func (rg *Controller) isLastOfMachine(s *state.Server) bool {
	if s.Machine == "" {
		return false
	}
	for other := range rg.term.Machine.View().Servers() {
		if other.ID != s.ID && other.Machine == s.Machine && other.Rack == s.Rack && other.DataCenter == s.DataCenter && !rg.term.Tree.Draining(string(other.ID)) &&
			node.LossIn(other) != node.Emptied {
			return false
		}
	}
	return true
}
