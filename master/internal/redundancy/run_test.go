package redundancy

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/recovery"
	"weed/master/internal/term/termtest"
	"weed/master/state"
)

func TestEncodingReservesSpaceUntilItsShardsAreBuilt(t *testing.T) {
	c, f := New(termtest.New(t).Term, nil, nil, nil), &decision{key: volumeKey(1)}
	wantReserved := func(when string, want int64) {
		t.Helper()
		others := c.term.Ledger.Beside(2)
		if got := others.On("a").Takes; got != want {
			t.Errorf("%s, other volumes see %d reserved bytes, want %d", when, got, want)
		}
	}
	first := &plan.Step{Action: plan.Send, Claims: space.Claims{"a": {Takes: 100}}, Begins: &plan.Draft{}}
	end := c.begin(f, first)
	wantReserved("during the plan", 100)
	end(nil)
	wantReserved("after the plan", 100)
	c.begin(f, &plan.Step{Action: plan.Send, Claims: first.Claims})(nil)
	wantReserved("after the build", 0)
}

func TestVacuumsDoNotWaitForAVolumeWithoutAScheme(t *testing.T) {
	_, c, _ := closedSet(t, 1)
	servers := c.look()
	for i, step := range []struct {
		plan.Outlook
		alone bool
	}{
		{plan.Outlook{Expanded: true, Wait: plan.ForSpace}, false},
		{plan.Outlook{Expanded: true, Wait: plan.ForOperator}, true},
		{plan.Outlook{Expanded: true, Wait: plan.ForSpace}, true}, // it is patient again, and has no more space than before
		{plan.Outlook{Expanded: true}, false},
		{plan.Outlook{Wait: plan.ForOperator}, true},
	} {
		c.noteEncoding(c.gather(servers, 8), &plan.Outlook{}, &step.Outlook)
		if alone := c.gather(servers, 9).Alone; alone != step.alone {
			t.Errorf("after outlook %d, another volume is alone: %t", i, alone)
		}
	}
}

// closedSet records a set of 2+1 on servers that have reported. Only the first two have their columns, with so many fragments.
func closedSet(t *testing.T, fragments uint64) (*termtest.Fixture, *Controller, *state.Set) {
	f := termtest.New(t)
	set := &state.Set{ID: 7, First: 1, Scheme: state.Scheme{Data: 2, Parity: 1}, State: state.ReadOnly}
	for i := range 3 {
		hb := wire.Heartbeat{URL: string(f.Join(fmt.Sprint("disk", i))), Max: 9, Full: true, Sequence: 1, Columns: true}
		if set.Columns = append(set.Columns, state.Column{Holder: state.ServerID(hb.URL), Epoch: 1, Promised: 1}); i < 2 {
			hb.Volumes = []wire.VolumeInfo{{ID: uint32(i + 1), Version: 3, FileCount: fragments, Column: node.ColumnOf(set, 1, wire.ColumnClosed)}}
		}
		if _, err := f.Tree.Heartbeat(f.Now(), &hb); err != nil {
			t.Fatal(err)
		}
	}
	c := New(f.Term, recovery.New(f.Term, nil, f.Machine.View()), nil, func() bool { return false })
	set, err := c.Sets.write(set)
	if err != nil {
		t.Fatal(err)
	}
	return f, c, set
}

func TestSetHasNoStepsIfAHolderHasLeftSinceTheSurvey(t *testing.T) {
	f, c, _ := closedSet(t, 1)
	servers := c.look()
	if servers.Blind = false; len(c.decide(servers, c.find(setKey(1))).Steps) == 0 {
		t.Fatal("the lost column is not rebuilt")
	}
	f.Tree.Heartbeat(f.Now(), &wire.Heartbeat{URL: "disk2", Sequence: 2, Leaving: true})
	if d := c.decide(servers, c.find(setKey(1))); len(d.Steps) > 0 || d.IsAtRest() {
		t.Errorf("%+v", d.Outlook)
	}
}

func TestSetIsClaimedOnlyAtRest(t *testing.T) {
	_, c, set := closedSet(t, 1)
	if c.Openings.claimAtRest(set.In(state.ReadOnly)) {
		t.Error("a set is claimed whose record has changed")
	}
	if c.examine(c.look(), setKey(1)); c.Openings.claimAtRest(set) {
		t.Error("a set is claimed that lacks a column")
	}
}

func TestDeposedLeaderTakesNoStepForASet(t *testing.T) {
	f, c, set := closedSet(t, 1)
	d := c.decide(c.look(), c.find(setKey(1)))
	f.Lease.Yield()
	for _, err := range []error{c.take(d, &plan.Step{Action: plan.RecordSet, Record: set}), c.Sets.take(d.set, &plan.Step{Action: plan.RemoveSet}),
		c.Openings.takeReopening(&plan.Step{Record: set})} {
		if !errors.Is(err, node.ErrNoLeader) {
			t.Error(err)
		}
	}
}

// Such a master still has its lease, but a recovered cluster has taken its volume servers over.
func TestSupersededLeaderDeletesNothing(t *testing.T) {
	f, c, _ := closedSet(t, 0)
	f.Orders = obedient(func(string) error { return nil })
	f.Pass(2 * f.Cfg.Pulse)
	d := c.decide(c.look(), c.find(setKey(1)))
	f.Lineage.Meet("elsewhere:9333", f.ClusterID().Next().String())
	var err error
	if f.Do(func() { err = c.take(d, &d.Steps[0]) }); !errors.Is(err, node.ErrNoLeader) || f.Machine.View().SetCount() != 1 {
		t.Errorf("%d sets are left: %v", f.Machine.View().SetCount(), err)
	}
}

// obedient is volume servers that carry out each command for which the function returns nil.
type obedient func(path string) error

func (o obedient) GetJSON(_ context.Context, _, path string, _ any) error     { return o(path) }
func (o obedient) PostJSON(_ context.Context, _, path string, _, _ any) error { return o(path) }

// The deletion of an empty set takes six requests: each column is closed and reports, and then both report again.
func TestSetIsNotRemovedAfterAnyFailedRequest(t *testing.T) {
	for failing := range int32(7) {
		f, c, _ := closedSet(t, 0)
		var requests atomic.Int32
		f.Orders = obedient(func(string) error {
			if requests.Add(1) == failing {
				return syscall.ETIMEDOUT
			}
			return nil
		})
		f.Pass(2 * f.Cfg.Pulse)
		d := c.decide(c.look(), c.find(setKey(1)))
		var err error
		f.Do(func() { err = c.take(d, &d.Steps[0]) })
		if removed := f.Machine.View().SetCount() == 0; removed != (failing == 0) || removed != (err == nil) {
			t.Errorf("request %d fails, and removed is %t: %v", failing, removed, err)
		}
	}
}

func TestColumnIsNotVacuumedDuringItsRepair(t *testing.T) {
	_, c, set := closedSet(t, 1)
	c.Sets.write(set.With(2, state.Column{Holder: "disk2", Epoch: 1, Promised: 2, Target: "disk2"}))
	c.begin(&decision{key: setKey(1)}, &plan.Step{Action: plan.CompleteColumn, Position: 1})
	for position, want := range []error{nil, node.ErrBusy, node.ErrBusy} {
		if _, err := c.admitVacuum(set.VolumeID(position)); !errors.Is(err, want) {
			t.Errorf("position %d: %v", position, err)
		}
	}
}
