package master

import (
	"slices"

	"weed/internal/outage"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// downServer is a volume server that is away and has copies of volumes which have not been made elsewhere.
type downServer struct {
	URL        string `json:"Url"`
	PublicURL  string `json:"PublicUrl"`
	DataCenter string
	Rack       string
	Volumes    int // of which it has such copies, as far as the leader knows
	Down       bool
	// DownSinceSecond is in unix seconds. DownEarlier says that this leader has never heard of the server: it found it down
	// then.
	DownSinceSecond int64
	DownEarlier     bool `json:",omitempty"`
	// Awaited says that only others know of the server, and that masters without records wait for it.
	Awaited bool `json:",omitempty"`
}

// down returns the servers that are down, in the order of their names. The others that are away have nothing that anybody
// misses, and their records go.
func (t *term) down() (servers []downServer) {
	for s := range t.machine.View().Servers() {
		if !hasReported(s) && !isGivenUp(s) {
			servers = append(servers, downServer{URL: t.addressOf(s.ID), Down: true, Awaited: true, DownEarlier: true, DownSinceSecond: t.start.Unix()})
			continue
		}
		absence, away := t.tree.AbsenceOf(string(s.ID))
		if !away {
			continue
		}
		if volumes, missed := t.missedOf(s.ID, &absence); missed {
			servers = append(servers, downServer{URL: t.lastAddressOf(s.ID), PublicURL: s.PublicURL, DataCenter: s.DataCenter, Rack: s.Rack,
				Volumes: volumes, Down: true, DownSinceSecond: absence.Since.Unix(), DownEarlier: absence.Earlier})
		}
	}
	return servers
}

// missedOf counts the volumes that have too few copies while a server is away. The primary of a replicated one soon leaves
// the server out of its members, long before there is another copy.
func (t *term) missedOf(server state.ServerID, absence *topology.Absence) (volumes int, missed bool) {
	view := t.machine.View()
	for v := range view.VolumesOn(server) {
		if v.State != state.Deleting {
			volumes++
		}
	}
	for _, id := range absence.Held {
		if v, ok := view.Volume(id); ok && served(v) && len(v.Members) < v.Copies() && !slices.Contains(v.Members, server) {
			volumes++
		}
	}
	if volumes > 0 || !absence.Earlier || t.tree.Draining(string(server)) {
		return volumes, volumes > 0
	}
	// Nobody has told this leader what the server had. As long as a copy of any volume is missing it may be there.
	t.records.mu.Lock()
	defer t.records.mu.Unlock()
	return 0, len(t.records.lacking) > 0
}

var notForgotten = outage.Kind{Began: "could not take the record of a volume server out that is gone"}

// forgetServers takes out the records of servers that are away and have nothing that anybody misses, so that the next leader
// does not wait for them. One that comes back is put on record again. Those that are marked as emptied keep the mark, and
// those that have moved their name.
func (t *term) forgetServers() {
	// A server that is waited for needs its record, or nobody could give it up.
	if t.warming() || t.catchingUp() || t.awaited.some.Load() {
		return
	}
	view, places := t.machine.View(), t.machine.Places()
	for s := range view.Servers() {
		absence, away := t.tree.AbsenceOf(string(s.ID))
		if _, moved := places.Of[s.ID]; !away || moved || t.tree.Draining(string(s.ID)) || view.VolumeCountOn(s.ID) > 0 {
			continue
		}
		if _, missed := t.missedOf(s.ID, &absence); missed {
			continue
		}
		if hasReported(s) && len(absence.Held) == 0 { // one that had copies was shown until they were made again
			t.fronts.note(wire.Front{Role: wire.RoleVolume, Address: t.addressOf(s.ID)}, absence.Since)
		}
		_, err := propose(t.ctx, t.store, state.RemoveServer(s.ID))
		t.troubles.Note(&notForgotten, s.ID, err, "server", t.addressOf(s.ID))
	}
}
