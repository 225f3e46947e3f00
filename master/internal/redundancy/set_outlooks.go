package redundancy

import (
	"cmp"
	"fmt"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

const waitsForEncoder = "other volumes are being encoded"

// Diagnose says what is the matter with the set of a column, and what is being done.
func (s *Sets) Diagnose(id blob.VolumeID) (d wire.Diagnosis, doing string) {
	first := cmp.Or(s.c.term.Machine.View().SetOf(id), &state.Set{First: id}).First
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	u := cmp.Or(s.units[first], &setUnit{})
	switch stuck := u.stuck(wire.WorkRepair); {
	case len(u.running) > 0:
		doing = u.running[0].Doing
	case stuck != "":
		doing = "repair: not possible now: " + stuck
	case u.outlook.Stage != plan.Stays:
		doing = "dissolving: " + cmp.Or(u.stuck(wire.WorkEncoding), waitsForEncoder)
	case len(u.outlook.Steps) > 0:
		doing = "repair: waits for its turn"
	case len(u.outlook.Backlog) > 0 && u.outlook.Missing > 0:
		doing = fmt.Sprintf("repair: begins when the server has been down for %s", s.c.term.Cfg.RepairDelay)
	}
	return u.outlook.Trouble, doing
}

func (u *setUnit) stuck(kind wire.WorkKind) string {
	for _, b := range u.outlook.Backlog {
		if b.Kind == kind && b.Stuck != "" {
			return b.Stuck
		}
	}
	return ""
}

// repairs returns the sets that wait for a rebuild, each with the reason why that is stuck or "", and the rebuilds that run.
func (s *Sets) repairs() (stuck map[blob.VolumeID]string, running []client.Copying) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	stuck = map[blob.VolumeID]string{}
	for first, u := range s.units {
		if u.outlook.Missing > 0 && len(u.outlook.Backlog) > 0 {
			for _, step := range u.running {
				if step.Action == plan.RebuildColumn && u.rests[step.SetAttempt].failures < stuckFailures {
					running = append(running, client.Copying{VolumeID: uint32(first) + uint32(step.Position), Doing: step.Doing})
				}
			}
			stuck[first] = cmp.Or(u.stuck(wire.WorkRepair), u.stuck(wire.WorkEncoding))
		}
	}
	return stuck, running
}

func (s *Summary) countSet(u *setUnit) {
	if s.Unchecked = s.Unchecked || u.outlook.Unchecked; u.outlook.Missing == 0 {
		return
	}
	if s.Degraded, s.MissingShards = append(s.Degraded, u.first+blob.VolumeID(u.outlook.FirstColumn)), s.MissingShards+u.outlook.Missing; u.outlook.Margin < 0 {
		s.Unreadable++
	}
}

// reportDrain adds the sets with a column on some servers to the progress of their drain. A column that has moved counts until it is deleted,
// because it may have fragments that its successor lacks.
func (s *Sets) reportDrain(names []state.ServerID, r *DrainReport, left idSet) {
	servers, isNamed := s.c.look(), func(name state.ServerID) bool { return slices.Contains(names, name) }
	for _, name := range names { // a dry run and a paused drain count what would dissolve
		servers.Server(name).Draining, servers.Server(name).Paused = true, false
	}
	for f := range s.all(servers) {
		holders := f.Set.Holders()
		if slices.ContainsFunc(holders, isNamed) {
			f.CountDissolving(&r.Dissolving)
		}
		for i := range f.Reports {
			if !f.Reports[i].Causes().Has(wire.ReadOnlyDisk) {
				holders = append(holders, state.ServerID(f.Reports[i].Server))
			}
		}
		if slices.ContainsFunc(holders, isNamed) { // an ordinary volume may have the same id
			left.put(f.First, true)
		}
	}
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	for first, u := range s.units {
		_, here := left[first]
		trouble := u.outlook.Trouble.Reason
		if u.outlook.Stage != plan.Stays { // it needs no place for its lost columns
			trouble = ""
		}
		if why := cmp.Or(s.c.Drains.pauseOf(names), u.stuck(wire.WorkDrain), u.stuck(wire.WorkEncoding), u.stuck(wire.WorkRepair), trouble); here && len(u.running) > 0 {
			r.Moving = append(r.Moving, Progress{VolumeID: first, From: r.Server, Doing: u.running[0].Doing})
		} else if here && why == "" && u.outlook.Stage != plan.Stays && len(s.c.turns) > 0 && len(r.Moving) == 0 { // an encoding may take hours
			r.Moving = append(r.Moving, Progress{VolumeID: first, From: r.Server, Doing: waitsForEncoder})
		} else if here && (why != "" || u.outlook.Stage != plan.Stays) {
			why = cmp.Or(why, "its stripes dissolve, and wait until other volumes are encoded or repaired: erasure.status shows those")
			r.Stuck = append(r.Stuck, client.StuckVolume{VolumeID: uint32(first), Reason: why})
		}
	}
}

// admitVacuum returns ErrBusy for a column that is being replaced or compared. It needs Controller.mu.
func (s *Sets) admitVacuum(set *state.Set, id blob.VolumeID) error {
	position := int(id - set.First)
	if set.Columns[position].Target != "" || set.HasTwins(position) || slices.ContainsFunc(cmp.Or(s.units[set.First], &setUnit{}).running, func(step *plan.SetStep) bool {
		return step.Need != nil && step.Position == position
	}) {
		return fmt.Errorf("volume %d %w: vacuum it again when its repair has ended", id, node.ErrBusy)
	}
	return nil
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
