package plan

import (
	"testing"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
)

func TestPlacesOfARestoredSet(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*SetFacts, *wire.SetRestore)
		sends  int
	}{
		"equal disks":          {func(*SetFacts, *wire.SetRestore) {}, 2},
		"the policy off":       {func(f *SetFacts, _ *wire.SetRestore) { f.Flag.Mode = state.Off }, 2},
		"the policy copies":    {func(f *SetFacts, _ *wire.SetRestore) { f.Flag.Mode = state.Copies }, 0},
		"no slot for a parity": {func(f *SetFacts, _ *wire.SetRestore) { f.Servers[3].FreeSlots = 0 }, 0},
		"more losses than 2+2": {func(_ *SetFacts, r *wire.SetRestore) { r.Column.Replication = blob.Placement{Racks: 3}.Byte() }, 0},
	} {
		f := closedSet(4)
		asked := &wire.SetRestore{Column: f.Reports[0].Column, Bytes: 500, Slots: 1}
		f.Set, f.Reports = nil, nil
		c.change(f, asked)
		if r := PlaceRestore(f, asked); len(r.Send) != c.sends || r.Begun {
			t.Errorf("with %s: %+v", name, r)
		}
	}
	f := closedSet(4)
	f.Reports = f.Reports[:1]
	if r := PlaceRestore(f, &wire.SetRestore{}); r.Readable || len(r.Send) != 1 || r.Send[0].Position != 1 || r.Send[0].Epoch != 3 {
		t.Errorf("a lost column is sent again as %+v", r)
	}
}
