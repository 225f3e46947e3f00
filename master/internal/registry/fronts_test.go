package registry

import (
	"errors"
	"testing"
	"time"

	"weed/internal/wire"
	"weed/master/internal/node"
)

// A change of the leader must not make a gateway look healthy until its next report.
func TestNextLeaderKnowsWhoIsUnready(t *testing.T) {
	var first, next Fronts
	now := time.Now()
	first.Note(wire.Front{Role: wire.RoleGateway, Address: "a:1", Unready: "no database"}, now)
	next.Inherit(first.List(now, time.Second), now)
	if got := next.List(now, time.Second); len(got) != 1 || got[0].Unready != "no database" {
		t.Errorf("%+v", got)
	}
}

func TestLastGatewayIsMissed(t *testing.T) {
	var first, next Fronts
	now := time.Now()
	want := func(f *Fronts, address string) {
		t.Helper()
		if got := f.LostGateway(now, time.Second); got != address {
			t.Errorf("%q is missed, want %q", got, address)
		}
	}
	first.Note(wire.Front{Role: wire.RoleGateway, Address: "a:1"}, now)
	first.Note(wire.Front{Role: wire.RoleGateway, Address: "b:1", Leaves: true}, now)
	want(&first, "")
	if running, unknown := first.Forget("a:1", now, time.Second), first.Forget("", now, time.Second); !errors.Is(running, node.ErrRefused) || !errors.Is(unknown, node.ErrNotFound) {
		t.Error(running, unknown)
	}
	if err := first.Forget("b:1", now, time.Second); err != nil {
		t.Error(err)
	}
	now = now.Add(2 * frontMemory) // a:1 has died
	want(&first, "a:1")
	next.Inherit(first.ForNextLeader(now, time.Second), now)
	want(&next, "a:1")
	if err := next.Forget("a:1", now, time.Second); err != nil {
		t.Error(err)
	}
	want(&next, "")
}

func TestRetiredMachineLeavesOnlyWhatRuns(t *testing.T) {
	var f Fronts
	now := time.Now()
	for _, address := range []string{"a:1", "a:2", "b:1"} {
		f.Note(wire.Front{Role: wire.RoleGateway, Address: address}, now)
	}
	f.Retire("a:9333")
	f.Note(wire.Front{Role: wire.RoleGateway, Address: "a:2"}, now)
	if got := f.List(now.Add(time.Minute), time.Second); len(got) != 2 || got[0].Address != "a:2" || got[1].Address != "b:1" {
		t.Errorf("%+v", got)
	}
}
