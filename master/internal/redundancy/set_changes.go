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
	_, err := s.changeAll(func(set *state.Set) bool { return set.Placement != p && selects(set) }, func(set *state.Set) error {
		next := set.In(state.ReadOnly)
		if next.Placement = p; set.State == state.Creating { // its creation fails now, and the rounds delete it
			next.State = state.Creating
		}
		_, err := s.write(next)
		return err
	})
	return err
}

// AddChanges adds the selected sets that do not satisfy their replication yet to a backlog.
func (s *Sets) AddChanges(b *client.Backlog, selects func(*state.Set) bool) {
	for f := range s.all(s.c.look()) {
		if !selects(f.Set) || !f.IsMisplaced() {
			continue
		}
		b.Left++
		u := s.c.peek(setKey(f.First))
		if doing, stuck := u.doing(), u.stuck(wire.WorkEncoding, wire.WorkRepair); doing != "" {
			b.Copying = append(b.Copying, client.Copying{VolumeID: uint32(f.First), Doing: doing})
		} else if stuck != "" && len(b.Stuck) < maxStuck {
			b.Stuck = append(b.Stuck, client.StuckVolume{VolumeID: uint32(f.First), Reason: stuck})
		}
	}
}

// MoveColumn is Controller.MoveShard for a column.
func (s *Sets) MoveColumn(set *state.Set, id blob.VolumeID, to state.ServerID) (p Progress, err error) {
	s.c.term.AwaitServers()
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	f, move := s.c.examine(s.c.survey(), setKey(set.First)).set, plan.Move{Number: int(id - set.First), To: to}
	if f.Set == nil {
		return p, fmt.Errorf("volume %d %w", id, node.ErrNotFound)
	}
	holder := f.Set.Columns[move.Number].Holder
	p = Progress{VolumeID: id, From: f.Server(holder).Address, To: f.Server(to).Address, Of: f.ColumnBytes(), Doing: "moving it, and checking its stripes"}
	switch u := s.c.find(setKey(set.First)); {
	case holder != to && u.memory.Avoids(to) && u.failure[plan.OfColumns] != "", u.stuck(wire.WorkRepair) != "":
		err = fmt.Errorf("%w: volume %d: %s", node.ErrRefused, id, cmp.Or(u.stuck(wire.WorkRepair), u.failure[plan.OfColumns]))
		u.failure[plan.OfColumns] = "" // the operator may try again
	case u.isBusy():
	case holder == to:
		p.Done = true
	default:
		if err = f.CheckMove(move); err == nil {
			s.c.mark(u.key, move)
		}
	}
	return p, err
}
