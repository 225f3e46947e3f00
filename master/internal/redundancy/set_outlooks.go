package redundancy

import (
	"cmp"
	"fmt"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/plan"
	"weed/master/state"
)

const waitsForEncoder = "other volumes are being encoded"

// Diagnose says what is the matter with the set of a column, and what is being done.
func (s *Sets) Diagnose(id blob.VolumeID) (d wire.Diagnosis, doing string) {
	first := cmp.Or(s.c.term.Machine.View().SetOf(id), &state.Set{First: id}).First
	u := s.c.peek(setKey(first))
	switch stuck := u.stuck(wire.WorkRepair); {
	case len(u.running) > 0:
		doing = u.doing()
	case stuck != "":
		doing = "repair: not possible now: " + stuck
	case u.outlook.Stage != plan.Stays:
		doing = "dissolving: " + cmp.Or(u.stuck(wire.WorkEncoding), waitsForEncoder)
	case u.steps > 0:
		doing = "repair: waits for its turn"
	case len(u.outlook.Backlog) > 0 && u.outlook.Missing > 0:
		doing = fmt.Sprintf("repair: begins when the server has been down for %s", s.c.term.Cfg.RepairDelay)
	}
	return u.outlook.Trouble, doing
}

// addHeld adds the sets with a column on some servers to what their drain has left. A column that has moved counts until it is deleted,
// because it may have fragments that its successor lacks.
func (s *Sets) addHeld(names []state.ServerID, left keys) (dissolving wire.Dissolving) {
	servers, isNamed := s.c.look(), func(name state.ServerID) bool { return slices.Contains(names, name) }
	for _, name := range names { // a dry run and a paused drain count what would dissolve
		servers.Server(name).Draining, servers.Server(name).Paused = true, false
	}
	for f := range s.all(servers) {
		holders := f.Set.Holders()
		if slices.ContainsFunc(holders, isNamed) {
			f.CountDissolving(&dissolving)
		}
		for i := range f.Reports {
			if !f.Reports[i].Causes().Has(wire.ReadOnlyDisk) {
				holders = append(holders, state.ServerID(f.Reports[i].Server))
			}
		}
		left.put(setKey(f.First), slices.ContainsFunc(holders, isNamed))
	}
	return dissolving
}

// Describe returns all sets, or with an id other than 0 the set of that volume.
func (s *Sets) Describe(id blob.VolumeID) (all []client.ErasureSet) {
	servers := s.c.look()
	for set := range s.c.term.Machine.View().Sets() {
		if set.State == state.Creating || id != 0 && id-set.First >= blob.VolumeID(len(set.Columns)) {
			continue
		}
		if f := s.gather(servers, set.First); f.Set != nil {
			one := f.Describe()
			trouble, doing := s.Diagnose(set.First)
			one.Reason, one.Doing = trouble.Reason, doing
			all = append(all, one)
		}
	}
	return all
}
