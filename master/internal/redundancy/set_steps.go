package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

func (s *Sets) take(f *plan.SetFacts, step *plan.Step) error {
	t, err := s.c.term, s.c.leads()
	if err == nil && step.Record != nil {
		if _, err = s.write(step.Record); len(step.Record.Twins.Members) > 0 { // their volume may be new
			id := step.Record.VolumeID(step.Record.Twins.Position)
			t.Records.Sync(id)
			s.c.touch(id)
			s.c.askForReports(step.Record.Twins.Members)
		}
	}
	if err == nil && step.Action == plan.RemoveSet {
		err = s.remove(f.Set)
	} else if err == nil {
		err = s.sendAll(step)
	}
	switch {
	case node.IsConflict(err) && f.Set != nil && t.Machine.View().SetOf(f.First) != f.Set:
		return errSkipped
	case err != nil:
	case step.Action == plan.CompleteColumn:
		t.Tree.TrustColumn(f.Recorded(step.Position))
	case f.Taken:
		t.Records.Sync(f.First + blob.VolumeID(step.Position)) // the topology forgets the column's length
	case f.Set == nil, step.Action == plan.RebuildColumn, step.Deletes():
		t.Log.Info("stripes of large objects", "volume", uint32(f.First), "step", step.Doing)
	}
	return err
}

// sendAll sends the orders of a step one by one, and fetches a report after each.
func (s *Sets) sendAll(step *plan.Step) error {
	var sum uint32
	for i := range step.Orders {
		o := &step.Orders[i]
		status, err := s.send(o, step.Work)
		if err == nil && o.Step == wire.StepClone && status.Sum != sum {
			err = errors.New("the new copies differ: run the same release on all volume servers")
		}
		switch {
		case err != nil && o.Builds():
			return &plan.PartError{Err: err, Server: o.Server}
		case err != nil || !s.c.askForReports([]state.ServerID{o.Server}):
			return cmp.Or(err, errNoReport)
		}
		sum = status.Sum
		step.Compared.End(s.c.term.Now(), status.Covered)
	}
	return nil
}

func (s *Sets) send(o *plan.ColumnOrder, work wire.WorkKind) (status wire.ColumnStatus, err error) {
	t, bytes := s.c.term, uint64(0)
	if o.Step == wire.StepRebuild { // the data of twins counts when it is encoded
		bytes = o.Bytes
	}
	err = s.c.repeat(work, bytes, func() (bool, string, error) {
		status = wire.ColumnStatus{}
		err := t.OrderColumn(string(o.Server), &o.ColumnCommand, &status)
		if status.Running && o.IsObsolete(t.Machine.View().SetOf(blob.VolumeID(o.ID))) {
			err = errSkipped
		}
		return status.Running, status.Error, err
	})
	return status, err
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
	defer s.c.news.add(setKey, set.First)
	return node.Propose(s.c.term.Ctx, s.c.term.Store, state.PutSet(set))
}

// remove removes the record of a set. The rounds then delete its columns, also those that come back later.
func (s *Sets) remove(set *state.Set) error {
	defer s.c.news.add(setKey, set.First)
	s.c.term.KnownSets.Note(set) // it may be younger than a heartbeat interval
	_, err := node.Propose(s.c.term.Ctx, s.c.term.Store, state.RemoveSet(set))
	return err
}

// changeAll changes the records of the selected sets until none is selected, and returns their number.
func (s *Sets) changeAll(selects func(*state.Set) bool, change func(*state.Set) error) (changed int, _ error) {
	for again := true; again; {
		again = false
		for set := range s.c.term.Machine.View().Sets() {
			if !selects(set) {
				continue
			}
			switch err := change(set); {
			case err == nil:
				changed++
			case node.IsConflict(err):
				again = true
			default:
				return changed, fmt.Errorf("change the record of volume %d: %w", set.First, err)
			}
		}
	}
	return changed, nil
}

// DeleteIn deletes the sets of a collection, and returns their number.
func (s *Sets) DeleteIn(collection string) (deleted int, _ error) {
	return s.changeAll(func(set *state.Set) bool { return set.Collection == collection }, s.remove)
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
