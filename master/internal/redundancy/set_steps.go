package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

// take takes a step for a set, and then fetches the report that shows its effect. It returns the status of the last order.
func (s *Sets) take(f *plan.SetFacts, step *plan.SetStep) (status wire.ColumnStatus, err error) {
	t := s.c.term
	if err = s.c.leads(); err == nil && step.Action == plan.DiscardColumn && !slices.Contains(f.Removed, step.Orders[0].Column.Set) {
		err = s.confirm(f, step)
	}
	if err == nil && step.Record != nil {
		if _, err = s.write(step.Record); len(step.Record.Twins.Members) > 0 { // their volume may be new
			id := step.Record.VolumeID(step.Record.Twins.Position)
			t.Records.Sync(id)
			s.c.touch(id)
			s.c.askForReports(step.Record.Twins.Members)
		}
	}
	for i := 0; i < len(step.Orders) && err == nil; i++ {
		sum := status.Sum
		if status, err = s.send(&step.Orders[i], step.Work); err == nil && !s.c.askForReports([]state.ServerID{step.Orders[i].Server}) {
			err = errors.New("the server does not report")
		}
		if err == nil && step.Orders[i].Step == wire.StepClone && status.Sum != sum {
			err = errors.New("the new copies differ: run the same release on all volume servers")
		}
	}
	if err == nil && step.Action == plan.RemoveSet {
		if err = s.confirm(f, step); err == nil {
			err = s.remove(f.Set)
		}
	}
	switch {
	case err != nil:
	case f.Taken:
		t.Records.Sync(f.First + blob.VolumeID(step.Position)) // the topology forgets the column's length
	case f.Set == nil, step.Action == plan.RebuildColumn, step.Action == plan.DiscardColumn, step.Action == plan.RemoveSet:
		t.Log.Info("stripes of large objects", "volume", uint32(f.First), "step", step.Doing)
	}
	return status, err
}

// confirm returns nil if fresh reports of all columns still give a step, and this master may take it.
func (s *Sets) confirm(f *plan.SetFacts, step *plan.SetStep) error {
	if !s.c.askForReports(f.Witnesses()) {
		return errors.New("a holder does not report")
	}
	s.c.mu.Lock()
	now := s.examine(s.c.survey(), f.First)
	due := now.Set == f.Set && slices.ContainsFunc(cmp.Or(s.units[f.First], &setUnit{}).outlook.Steps, func(other plan.SetStep) bool { return other.SetAttempt == step.SetAttempt })
	s.c.mu.Unlock()
	if !due {
		return errSkipped
	}
	return s.c.leads()
}

// send repeats an order until the server has carried it out, or has failed to.
func (s *Sets) send(o *plan.ColumnOrder, work wire.WorkKind) (wire.ColumnStatus, error) {
	t := s.c.term
	count := func(bytes uint64) {
		if work != "" {
			t.Meters[work].Add(t.Now(), bytes)
		}
	}
	for {
		var status wire.ColumnStatus
		count(0)
		switch err := t.OrderColumn(string(o.Server), &o.ColumnCommand, &status); {
		case err != nil:
			return status, err
		case status.Error != "":
			return status, errors.New(status.Error)
		case !status.Running:
			if o.Step == wire.StepRebuild { // the data of twins counts when it is encoded
				count(o.Bytes)
			}
			return status, nil
		case o.IsObsolete(t.Machine.View().SetOf(blob.VolumeID(o.ID))):
			return status, errSkipped
		case !t.Lease.Held():
			return status, node.ErrNoLeader
		}
	}
}

func (s *Sets) mastersKnow() error {
	if lacking := s.c.term.MastersLacking(state.SetsKind); len(lacking) > 0 {
		return fmt.Errorf("the masters %s don't respond, or are too old for stripes: start or upgrade them", strings.Join(lacking, ", "))
	}
	return nil
}

func (s *Sets) write(set *state.Set) (*state.Set, error) {
	if err := s.mastersKnow(); err != nil {
		return nil, err
	}
	defer s.news.add(set.First)
	return node.Propose(s.c.term.Ctx, s.c.term.Store, state.PutSet(set))
}

// remove removes the record of a set. The rounds then delete its columns, also those that come back later.
func (s *Sets) remove(set *state.Set) error {
	defer s.news.add(set.First)
	s.c.term.KnownSets.Note(set) // it may be younger than a heartbeat interval
	_, err := node.Propose(s.c.term.Ctx, s.c.term.Store, state.RemoveSet(set))
	return err
}

// DeleteIn deletes the sets of a collection, and returns their number.
func (s *Sets) DeleteIn(collection string) (deleted int, _ error) {
	for again := true; again; {
		again = false
		for set := range s.c.term.Machine.View().Sets() {
			if set.Collection != collection {
				continue
			}
			switch err := s.remove(set); {
			case err == nil:
				deleted++
			case node.IsConflict(err):
				again = true
			default:
				return deleted, fmt.Errorf("delete collection %s: %w", collection, err)
			}
		}
	}
	return deleted, nil
}

// Forget deletes a set that has lost too many columns for good. The error is ErrRefused while anything may bring them back. It also
// matches brokenDisk if that is a broken disk.
func (s *Sets) Forget(first blob.VolumeID, brokenDisk error) error {
	f := s.gather(s.c.look(), first)
	if f.Set == nil {
		return fmt.Errorf("volume %d %w", first, node.ErrNotFound)
	}
	why := f.WhyNotLost(brokenDisk)
	if f.Cluster = s.c.look(); why == nil { // a server may have left just before the reports were read
		why = f.WhyNotLost(brokenDisk)
	}
	if why != nil {
		return fmt.Errorf("%w: volume %d may not be lost: %w", node.ErrRefused, first, why)
	}
	s.c.term.Log.Warn("an operator has given up lost stripes", "volume", uint32(first), "volumes", len(f.Set.Columns), "collection", f.Set.Collection)
	return s.remove(f.Set)
}
