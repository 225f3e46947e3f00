package registry

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"weed/internal/test/seeded"
	"weed/internal/wire"
	"weed/master/state"
)

// TestPlacesAreToldOnce: whenever a volume server asks, it knows afterwards what the records say, by what has changed only if
// that is remembered.
func TestPlacesAreToldOnce(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		machine := state.New()
		names := []state.ServerID{"a:1", "b:1", "c:1", "d:1"}
		for _, name := range names {
			machine.Apply(state.PutServer(state.Server{ID: name}).Bytes())
		}
		var p places
		heard := make([]wire.Places, 3)
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			at := rapid.SampledFrom([]string{"a:1", "b:1", "c:1", "d:1", "e:1", "f:1"}).Draw(t, "address")
			machine.Apply(state.SetPlace(rapid.SampledFrom(names).Draw(t, "server"), state.Place{Address: at, Identity: "x"}).Bytes())
			server := &heard[rapid.IntRange(0, 2).Draw(t, "who")]
			now := machine.Places()
			told := p.since(server.Hash, now)
			if told == nil {
				if server.Hash != now.Hash {
					t.Fatal("nothing is told")
				}
				continue
			}
			*server = *server.After(told)
			want := map[string]string{}
			for name, at := range now.Of {
				want[string(name)] = at.Address
			}
			if server.Hash != now.Hash || !maps.Equal(server.Addresses, want) {
				t.Fatalf("told %+v it knows %+v, want %v", told, server, want)
			}
		}
	})
}

func TestOnlyChangesAreTold(t *testing.T) {
	machine := state.New()
	var p places
	var heard uint64
	for i, at := range []string{"x:1", "x:2", "x:3"} {
		name := state.ServerID("s:" + at)
		machine.Apply(state.PutServer(state.Server{ID: name}).Bytes())
		machine.Apply(state.SetPlace(name, state.Place{Address: at}).Bytes())
		told := p.since(heard, machine.Places())
		if len(told.Addresses) != 1 || told.Since != heard || told.Addresses[string(name)] != at {
			t.Errorf("%d: %+v", i, told)
		}
		heard = told.Hash
	}
	if all := p.since(12345, machine.Places()); len(all.Addresses) != 3 || all.Since != 0 {
		t.Errorf("%+v", all)
	}
}
