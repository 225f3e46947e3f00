package reconcile

import (
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// TakeStrays decides at once on newly found orphan replicas, and logs the replicas that stay orphans.
func (rc *Controller) TakeStrays(found []topology.Conflict) {
	if len(found) == 0 {
		return
	}
	ids := make([]blob.VolumeID, len(found))
	for i := range found {
		ids[i] = found[i].ID
	}
	rc.SettleStrays(ids...)
	for _, c := range found {
		if !rc.term.Tree.Presence(c.ID, c.Server).Holds && !rc.takesBack(c) && !rc.waitsForReturn(c) {
			rc.term.Log.Warn("a copy of a volume is an orphan replica: it is not served", "volume", uint32(c.ID), "server", c.URL, "reason", c.Reason)
		}
	}
}

// takesBack reports whether an orphan replica is about to become its volume's copy.
func (rc *Controller) takesBack(c topology.Conflict) bool {
	if to, _ := rc.runner.Target(c.ID); to == state.ServerID(c.Server) {
		return true
	}
	return rc.unknown.has(c.ID)
}

// waitsForReturn reports whether an orphan replica belongs to a volume that lacks a copy, and waits for replication
// capacity. Returning servers bring thousands.
func (rc *Controller) waitsForReturn(c topology.Conflict) bool {
	v, ok := rc.term.Machine.Volume(c.ID)
	return ok && len(v.Members) < v.Copies() && slices.ContainsFunc(plan.Fitting(v, rc.term.Tree.Strays(c.ID)), func(s topology.Stray) bool {
		return s.At.Name == c.Server && !plan.Newer(&s.Info, v)
	})
}

// AdoptStray makes a server with a copy a member of the volume. If no member still holds the volume, the server becomes the only member.
func (rc *Controller) AdoptStray(v *state.Volume, server string) (done bool, err error) {
	orphans := slices.DeleteFunc(plan.Fitting(v, rc.term.Tree.Strays(v.ID)), func(s topology.Stray) bool { return s.At.Name != server })
	switch {
	case slices.Contains(v.Members, state.ServerID(server)):
		rc.term.Tree.MakeDo(v.ID)
		return true, nil
	case len(orphans) == 0:
		return false, fmt.Errorf("%w: %s has reported no copy of it of the same collection, replication and ttl", node.ErrRefused, rc.term.AddressOf(state.ServerID(server)))
	case rc.term.Deserted(v):
		rc.settling.Lock()
		defer rc.settling.Unlock()
		change := term.SoleMember(v, server)
		_, err := state.Only(term.ProposeBatch(rc.term, []state.GroupChange{change}, state.Reconfigure))
		rc.term.Records.Sync(v.ID)
		if err == nil {
			rc.term.Tree.MakeDo(v.ID)
			rc.term.Log.Info("an operator has given a volume to a server", "volume", uint32(v.ID), "server", rc.term.AddressOf(state.ServerID(server)))
		}
		return err == nil, err
	case len(v.Members) >= v.Copies():
		return false, fmt.Errorf("%w: it has all its copies", node.ErrRefused)
	}
	return rc.runner.BringIn(v.ID, state.ServerID(server))
}
