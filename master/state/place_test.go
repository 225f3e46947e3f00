package state

import (
	"bytes"
	"encoding/hex"
	"testing"
)

// TestPlaces: a server keeps its name wherever it goes, and nobody else is where it is.
func TestPlaces(t *testing.T) {
	m := New()
	for _, id := range []ServerID{"a:1", "b:2"} {
		apply(t, m, PutServer(Server{ID: id}))
	}
	before := encoded(t, m)
	apply(t, m, SetPlace("a:1", Place{"a:1", "ida"})) // where it is
	if m.Places().Hash != 0 || !bytes.Equal(encoded(t, m), before) {
		t.Fatalf("a server at home is on record: %+v", m.Places())
	}
	at := func(a, b string) {
		t.Helper()
		if p := m.Places(); p.AddressOf("a:1") != a || p.AddressOf("b:2") != b || p.AddressOf("c:3") != "c:3" {
			t.Fatalf("%+v, want %s and %s", p, a, b)
		}
		restored := New()
		if err := restored.Restore(bytes.NewReader(encoded(t, m))); err != nil {
			t.Fatal(err)
		}
		if restored.Places().Hash != m.Places().Hash || restored.Places().AddressOf("a:1") != a {
			t.Fatalf("restored %+v of %+v", restored.Places(), m.Places())
		}
	}
	apply(t, m, SetPlace("a:1", Place{"b:2", "ida"})) // they swap
	at("b:2", Nowhere)
	if p := m.Places(); p.ServerAt("b:2") != "a:1" || p.ServerAt("c:3") != "c:3" || p.ServerAt(Nowhere) != Nowhere {
		t.Fatalf("%+v", p)
	}
	apply(t, m, SetPlace("b:2", Place{"a:1", "idb"}))
	at("b:2", "a:1")
	swapped := m.Places().Hash
	apply(t, m, SetPlace("a:1", Place{"a:1", "ida"})) // and back
	at("a:1", Nowhere)
	apply(t, m, SetPlace("b:2", Place{"b:2", "idb"}))
	at("a:1", "b:2")
	if swapped == 0 || m.Places().Hash != 0 || !bytes.Equal(encoded(t, m), before) {
		t.Errorf("hash %x, then %+v", swapped, m.Places())
	}
	apply(t, m, SetPlace("a:1", Place{"c:3", "ida"})) // and a new server begins where another is on record
	apply(t, m, PutServer(Server{ID: "c:3"}))
	at(Nowhere, "b:2")
	apply(t, m, RemoveServer("a:1"))
	if m.Places().Hash != 0 {
		t.Errorf("a server without record has a place: %+v", m.Places())
	}
	refused(t, m, SetPlace("a:1", Place{"d:4", "ida"}), ErrNoServer)
}

// TestPlacesInSnapshots pins the section, which is there only when a server has moved.
func TestPlacesInSnapshots(t *testing.T) {
	m := New()
	apply(t, m, PutServer(Server{ID: "a:1"}))
	without := encoded(t, m)
	apply(t, m, SetPlace("a:1", Place{"b:2", "id"}))
	section, err := hex.DecodeString("0a" + "0000000e" + "0003613a31" + "0003623a32" + "00026964")
	if err != nil {
		t.Fatal(err)
	}
	want := reseal(append(append(append([]byte(nil), without[:len(without)-9]...), section...), make([]byte, 9)...))
	if got := encoded(t, m); !bytes.Equal(got, want) {
		t.Errorf("encoded\n%swant\n%s", hex.Dump(got), hex.Dump(want))
	}
}
