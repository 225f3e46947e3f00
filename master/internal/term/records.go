package term

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
)

// Records keeps the topology of a term in line with the replicated records.
type Records struct {
	term *Term

	mu        sync.Mutex // held while a record goes into the topology, so that the newest record wins
	unsettled map[blob.VolumeID]struct{}
	lacking   map[blob.VolumeID]time.Time // volumes with too few members, and since when in this term
	changing  map[blob.VolumeID]struct{}  // volumes whose placement is being changed
}

// Sync brings the topology in line with the records of volumes.
func (r *Records) Sync(ids ...blob.VolumeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		v, ok := r.term.Machine.Volume(id)
		if !ok {
			delete(r.unsettled, id)
			delete(r.lacking, id)
			delete(r.changing, id)
			if r.term.Machine.View().SetOf(id) == nil {
				r.term.Tree.Unbind(id)
			}
			continue
		}
		if node.Served(v) {
			delete(r.unsettled, id)
		} else {
			r.unsettled[id] = struct{}{}
		}
		if node.Served(v) && v.Change.Pending() {
			r.changing[id] = struct{}{}
		} else {
			delete(r.changing, id)
		}
		if !node.Served(v) || len(v.Members) >= v.Copies() {
			delete(r.lacking, id)
		} else if _, known := r.lacking[id]; !known {
			r.lacking[id] = r.term.Now()
		}
		r.term.Tree.Bind(id, node.GroupOf(v))
	}
}

// Fill builds the topology from the records at the start of a term. Each server counts as up until it has been silent for the usual timeout.
// Fill calls enough as soon as an assign is likely to find a volume.
func (r *Records) Fill(view *state.View, enough func()) {
	r.term.SyncMachines()
	now := r.term.Now()
	for s := range view.Servers() {
		if !node.HasReported(s) && view.VolumeCountOn(s.ID) == 0 || node.LossIn(s) == node.Emptied || node.IsRetired(view, s) {
			continue
		}
		seen := now
		at := r.term.LocationOf(s)
		if at.URL == "" || node.LossIn(s) == node.Declared {
			seen = now.Add(-SilentPulses * r.term.Cfg.Pulse)
		}
		r.term.Tree.Assume(seen, at, int(s.Slots))
	}
	r.term.Tree.Expire(now) // drops the servers that have no address, or are given up
	bound := 0
	for v := range view.Volumes() {
		r.Sync(v.ID)
		// A million copies take seconds. An assign needs one volume, so it does not wait for all.
		if bound++; bound == enoughToAssign {
			enough()
		}
	}
}

const enoughToAssign = 1024 // volumes

// Follow applies the changes of records that no caller in this term has waited for, for example after a proposal with an unknown outcome. It
// calls then after each change.
func (r *Records) Follow(seen *state.View, then func()) {
	for {
		changed := r.term.Machine.Changed()
		view := r.term.Machine.View()
		for before, after := range view.ChangesSince(seen) {
			if after == nil {
				after = before
			}
			r.Sync(after.ID)
		}
		r.term.SyncMachines()
		then()
		seen = view
		if r.term.Clock.Wait(r.term.Ctx, async.Never, changed) == async.Canceled {
			return
		}
	}
}

// Pending returns the volumes that are being created or deleted.
func (r *Records) Pending() []blob.VolumeID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.unsettled))
}

// SetState moves a volume to another state, provided that its record still has v's epoch and state.
func (r *Records) SetState(v *state.Volume, to state.VolumeState) error {
	change := state.StateChange{ID: v.ID, Epoch: v.Epoch, From: v.State, To: to}
	_, err := state.Only(node.Propose(r.term.Ctx, r.term.Store, state.SetStates([]state.StateChange{change})))
	r.Sync(v.ID)
	if err != nil {
		return fmt.Errorf("set volume %d to %s: %w", v.ID, to, err)
	}
	return nil
}

// ProposeBatch proposes elements of one kind through Raft, in batches that fit into a command. It returns the outcome of each element, up to
// the first proposal that fails.
func ProposeBatch[E any](t *Term, all []E, command func([]E) state.Command[[]state.Outcome]) ([]state.Outcome, error) {
	const atOnce = 1024
	outcomes := make([]state.Outcome, 0, len(all))
	for len(all) > 0 {
		n := min(len(all), atOnce)
		some, err := node.Propose(t.Ctx, t.Store, command(all[:n]))
		if err != nil {
			return outcomes, err
		}
		outcomes, all = append(outcomes, some...), all[n:]
	}
	return outcomes, nil
}

// LackingSince returns since when in this term a volume has had too few members.
func (r *Records) LackingSince(id blob.VolumeID) (since time.Time, lacks bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	since, lacks = r.lacking[id]
	return since, lacks
}

// AnyLacking reports whether any volume has too few members.
func (r *Records) AnyLacking() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.lacking) > 0
}
