package repair

import (
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/state"
)

// Move begins to move a copy, or reports that the move is done. It returns ErrRefused, or an error of topology.ReserveCopy.
func (rp *Controller) Move(v *state.Volume, from, to state.ServerID) (done bool, err error) {
	isFrom, isTo := slices.Contains(v.Members, from), slices.Contains(v.Members, to)
	c := &Job{ID: v.ID, from: from, To: to, Why: forMove}
	switch {
	case from == to:
		return false, fmt.Errorf("%w: from and to are the same server", node.ErrRefused)
	case isTo && !isFrom && !rp.term.HasCopy(v.ID, string(from)):
		return true, nil
	case isTo && isFrom && len(v.Members) <= v.Copies():
		return false, fmt.Errorf("%w: both servers have a copy that it needs", node.ErrRefused)
	case !isTo && !isFrom:
		return false, fmt.Errorf("%w: %s has no copy of it", node.ErrRefused, rp.term.AddressOf(from))
	case !isTo:
		rp.term.AwaitServers()
		if err := rp.mayTake(v, from, string(to)); err != nil {
			return false, err
		}
		if !rp.term.HasCopy(v.ID, string(to)) {
			if c.plan, err = rp.reserveCopy(v, from, false, string(to)); err != nil {
				return false, err
			}
		}
	}
	rp.startJob(c)
	return false, nil
}

// mayTake returns an error if the server to can't take over the copy on the server from.
func (rp *Controller) mayTake(v *state.Volume, from state.ServerID, to string) error {
	fitting, free, err := rp.term.Tree.Suits(v.Placement, rp.term.PlacesOf(v, from), to)
	switch {
	case err != nil:
		return err
	case !fitting:
		if s, ok := rp.term.Machine.Server(state.ServerID(to)); ok && !rp.term.Tree.Machines().Admits(v.Placement, rp.term.PlacesOf(v, from), new(rp.term.LocationOf(s))) {
			return fmt.Errorf("%w: the machine %s of %s has its share of the copies of replication %s: choose a server of another machine", node.ErrRefused,
				s.Machine, rp.term.AddressOf(s.ID), v.Placement)
		}
		return fmt.Errorf("%w: its replication %s does not allow a copy on %s", node.ErrRefused, v.Placement, rp.term.AddressOf(state.ServerID(to)))
	case rp.term.Tree.Draining(to):
		return fmt.Errorf("%w: %s is being drained", node.ErrRefused, rp.term.AddressOf(state.ServerID(to)))
	case !free && !rp.term.HasCopy(v.ID, to):
		return fmt.Errorf("%w on %s", node.ErrNoSpace, rp.term.AddressOf(state.ServerID(to)))
	}
	return nil
}

// A CopyError says that a copy was begun and has failed.
type CopyError struct{ error }

// Follow returns the progress of the job that copies a volume between two servers, and calls begin unless that job is running. to may be ""
// for any server. A *CopyError is returned once, and the next call begins again.
func (rp *Controller) Follow(id blob.VolumeID, from, to state.ServerID, begin func() (done bool, err error)) (Progress, error) {
	asked := func(f, other state.ServerID) bool { return f == from && (to == "" || other == to) }
	rp.Copies.mu.Lock()
	failed, has := rp.Copies.failed[id]
	if has = has && asked(failed.from, failed.to); has {
		delete(rp.Copies.failed, id)
	}
	rp.Copies.mu.Unlock()
	open := rp.Copies.Of(id)
	switch {
	case has:
		return Progress{}, &CopyError{fmt.Errorf("volume %d: %w", id, failed.err)}
	case open == nil:
		done, err := begin()
		if err != nil {
			return Progress{}, fmt.Errorf("volume %d: %w", id, err)
		}
		if open = rp.Copies.Of(id); open == nil {
			return Progress{VolumeID: id, From: rp.term.AddressOf(from), To: rp.term.AddressOf(to), Done: done}, nil
		}
	case !asked(open.from, open.To):
		return Progress{}, fmt.Errorf("volume %d %w to %s: try again later", id, node.ErrBusy, rp.term.AddressOf(open.To))
	}
	return open.Progress(), nil
}

// Replicate begins to create a missing copy now, on any server if to is "", or reports that no copy is missing.
func (rp *Controller) Replicate(v *state.Volume, to state.ServerID) (done bool, err error) {
	if len(v.Members) >= v.Copies() {
		return true, nil
	}
	rp.term.AwaitServers()
	return false, rp.repair(v, forReplica, string(to))
}

// BringIn begins to make a server with an existing copy a member, at an operator's request.
func (rp *Controller) BringIn(v *state.Volume, server state.ServerID) {
	rp.startJob(&Job{ID: v.ID, To: server, Why: forAdopt})
}
