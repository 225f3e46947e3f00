package state

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"weed/internal/blob"
)

func TestChangeOfPlacement(t *testing.T) {
	m := New()
	apply(t, m, PutServer(Server{ID: "a:1"}))
	apply(t, m, AdoptVolumes([]Volume{{ID: 7, Layout: Layout{DiskVersion: 3}, State: Writable, Epoch: 4, Group: Group{"a:1", []ServerID{"a:1"}}}}))
	one, two, three := blob.Placement{}, blob.Placement{Servers: 1}, blob.Placement{Servers: 2}
	for i, c := range []struct {
		step      PlacementStep
		err       error
		placement blob.Placement
		epoch     uint64
		change    Change
	}{
		{PlacementStep{7, 4, Switch, two}, ErrConflict, one, 4, Change{}},
		{PlacementStep{7, 1, Request, three}, nil, one, 4, Change{three, 4, 0}},
		{PlacementStep{7, 4, Request, two}, nil, one, 4, Change{two, 4, 0}},
		{PlacementStep{7, 4, Switch, three}, ErrConflict, one, 4, Change{two, 4, 0}},
		{PlacementStep{7, 3, Switch, two}, ErrConflict, one, 4, Change{two, 4, 0}},
		{PlacementStep{7, 4, Finish, two}, ErrConflict, one, 4, Change{two, 4, 0}},
		{PlacementStep{7, 4, Switch, two}, nil, two, 5, Change{two, 4, 0}},
		{PlacementStep{7, 4, Switch, two}, nil, two, 5, Change{two, 4, 0}},
		{PlacementStep{7, 4, Finish, two}, ErrConflict, two, 5, Change{two, 4, 0}},
		{PlacementStep{7, 5, Finish, two}, nil, two, 5, Change{two, 4, 5}},
		{PlacementStep{7, 4, Request, two}, nil, two, 5, Change{two, 4, 5}},
		{PlacementStep{7, 5, Request, one}, nil, two, 5, Change{one, 5, 0}},
	} {
		_, err := Only(apply(t, m, ChangePlacements([]PlacementStep{c.step})), nil)
		// Each step goes on with what a snapshot has kept.
		before := encoded(t, m)
		if m = New(); m.Restore(bytes.NewReader(before)) != nil || !bytes.Equal(encoded(t, m), before) {
			t.Fatalf("step %d: the snapshot is not restored", i)
		}
		v, _ := m.Volume(7)
		if !errors.Is(err, c.err) || v.Placement != c.placement || v.Epoch != c.epoch || v.Change != c.change {
			t.Fatalf("step %d: %+v, %v", i, v, err)
		}
		if needed, _ := m.Format(); (needed == formatChanges) != v.Change.Exists() {
			t.Fatalf("step %d: format %d", i, needed)
		}
	}
}

func TestChangePlacementsBytes(t *testing.T) {
	command := ChangePlacements([]PlacementStep{{7, 9, Switch, blob.Placement{Racks: 1}}}).Bytes()
	if got, want := hex.EncodeToString(command), "0111"+"00000001"+"00000007"+"0000000000000009"+"02"+"0a"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if format := New().FormatOf(command); format != 3 {
		t.Errorf("format %d: earlier masters must refuse it", format)
	}
	refused(t, New(), ChangePlacements([]PlacementStep{{7, 9, Finish + 1, blob.Placement{}}}), ErrMalformed)
}
