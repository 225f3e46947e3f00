package redundancy

import (
	"cmp"
	"fmt"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

// What operators and the balance ask of sets.

// rehearsePlacement returns the facts of all sets as if the selected sets had another replication, and adds those to a plan.
func (s *Sets) rehearsePlacement(servers *plan.Cluster, p blob.Placement, selects func(*state.Set) bool, sum *client.CopiesPlan) ([]*plan.SetFacts, error) {
	sets := s.forRehearsal(servers)
	for _, f := range sets {
		switch {
		case !selects(f.Set):
		case f.Set.Placement == p && !f.IsMisplaced():
			sum.Unchanged += len(f.Set.Columns)
		default:
			if err := f.RehearsePlacement(p); err != nil {
				return nil, err
			}
			sum.Volumes += len(f.Set.Columns)
			f.CountDissolving(&sum.Dissolving)
		}
	}
	return sets, nil
}

// CheckPlacement returns what another replication means for the selected sets. The error is ErrRefused or ErrNoSpace.
func (s *Sets) CheckPlacement(p blob.Placement, selects func(*state.Set) bool) (sum client.CopiesPlan, err error) {
	servers := s.c.look()
	sets, err := s.rehearsePlacement(servers, p, selects, &sum)
	if err == nil && sum.Dissolving.Sets > 0 {
		sum.CopyBytes, err = servers.CheckRaise(p, p, s.c.everything(servers), sets)
	}
	return sum, err
}

// SetPlacement records another replication for the selected sets, and closes them. The rounds then move or dissolve them if necessary.
func (s *Sets) SetPlacement(p blob.Placement, selects func(*state.Set) bool) error {
	for again := true; again; {
		again = false
		for set := range s.c.term.Machine.View().Sets() {
			if set.Placement == p || !selects(set) {
				continue
			}
			next := set.In(state.ReadOnly)
			if next.Placement = p; set.State == state.Creating { // its creation fails now, and the rounds delete it
				next.State = state.Creating
			}
			if _, err := s.write(next); node.IsConflict(err) {
				again = true
			} else if err != nil {
				return fmt.Errorf("record the replication %s: %w", p, err)
			}
		}
	}
	return nil
}

// AddChanges adds the selected sets that do not satisfy their replication yet to a backlog.
func (s *Sets) AddChanges(b *client.Backlog, selects func(*state.Set) bool) {
	for f := range s.all(s.c.look()) {
		if !selects(f.Set) || !f.IsMisplaced() {
			continue
		}
		b.Left++
		if doing, stuck := s.progress(f.First); doing != "" {
			b.Copying = append(b.Copying, client.Copying{VolumeID: uint32(f.First), Doing: doing})
		} else if stuck != "" && len(b.Stuck) < maxStuck {
			b.Stuck = append(b.Stuck, client.StuckVolume{VolumeID: uint32(f.First), Reason: stuck})
		}
	}
}

// progress returns the step of a set that runs, and a lasting obstacle.
func (s *Sets) progress(first blob.VolumeID) (doing, stuck string) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	u := cmp.Or(s.units[first], &setUnit{})
	if len(u.running) > 0 {
		doing = u.running[0].Doing
	}
	return doing, cmp.Or(u.stuck(wire.WorkEncoding), u.stuck(wire.WorkRepair))
}

// isBusy reports whether a set has a move or another step. It needs Controller.mu, as mark does.
func (s *Sets) isBusy(first blob.VolumeID) bool {
	u := s.units[first]
	return u != nil && (u.memory.Move != nil || len(u.running)+len(u.outlook.Steps) > 0)
}

// mark marks a column as leaving. A move that has become impossible loses its mark with the next decision.
func (s *Sets) mark(first blob.VolumeID, m plan.Move) {
	u := cmp.Or(s.units[first], &setUnit{first: first})
	s.units[first], u.memory.Move = u, &m
	s.news.add(first)
}

// MoveColumn is Controller.MoveShard for a column.
func (s *Sets) MoveColumn(set *state.Set, id blob.VolumeID, to state.ServerID) (p Progress, err error) {
	s.c.term.AwaitServers()
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	f, move := s.examine(s.c.survey(), set.First), plan.Move{Number: int(id - set.First), To: to}
	if f.Set == nil {
		return p, fmt.Errorf("volume %d %w", id, node.ErrNotFound)
	}
	holder := f.Set.Columns[move.Number].Holder
	p = Progress{VolumeID: id, From: f.Server(holder).Address, To: f.Server(to).Address, Of: f.ColumnBytes(), Doing: "moving it, and checking its stripes"}
	switch u := cmp.Or(s.units[set.First], &setUnit{}); {
	case holder != to && u.memory.Avoids(to), u.stuck(wire.WorkRepair) != "":
		err = fmt.Errorf("%w: volume %d: %s", node.ErrRefused, id, cmp.Or(u.stuck(wire.WorkRepair), u.failure))
	case s.isBusy(set.First):
	case holder == to:
		p.Done = true
	default:
		if err = f.CheckMove(move); err == nil {
			s.mark(set.First, move)
		}
	}
	return p, err
}
