package state

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"

	"weed/internal/blob"
)

func newSet(first blob.VolumeID) *Set {
	return &Set{ID: 9, First: first, Collection: "c", Placement: blob.Placement{Servers: 1}, Scheme: Scheme{Data: 2, Parity: 1}, State: Writable,
		Columns: []Column{{"a", 1, 1, "", 7, false}, {"b", 1, 1, "", 7, false}, {"c", 1, 1, "", 7, false}}}
}

func machineWithSet(t testing.TB) (*Machine, *Set) {
	m := New()
	for _, name := range []ServerID{"a", "b", "c", "d"} {
		apply(t, m, PutServer(Server{ID: name}))
	}
	return m, apply(t, m, PutSet(newSet(5)))
}

func TestBytesOfASet(t *testing.T) {
	want := "0116" + "0000000000000009" + "00000005" + "0000000000000000" + "000163" + "01" + "0201" + "02"
	for _, holder := range []string{"000161", "000162", "000163"} {
		want += holder + strings.Repeat("0000000000000001", 2) + "0000" + "0000000000000007" + "00"
	}
	want += "000000"
	m, set := machineWithSet(t)
	for want, command := range map[string][]byte{want: PutSet(newSet(5)).Bytes(), "0117" + "00000005" + "0000000000000001": RemoveSet(set).Bytes()} {
		if got := hex.EncodeToString(command); got != want || m.FormatOf(command) != 7 {
			t.Errorf("%s in format %d, want %s", got, m.FormatOf(command), want)
		}
	}
	if needed, _ := m.Format(); needed != 7 || m.LastVolumeID() != 7 {
		t.Errorf("format %d, last volume %d", needed, m.LastVolumeID())
	}
}

func TestIDsOfASetAreItsOwn(t *testing.T) {
	m, set := machineWithSet(t)
	for _, first := range []blob.VolumeID{3, 5, 7} {
		refused(t, m, PutSet(newSet(first)), ErrConflict)
	}
	refused(t, m, RemoveServer("b"), ErrServerInUse)
	plain := Volume{ID: 6, Layout: Layout{DiskVersion: 3}, State: Writable, Epoch: 1, Group: Group{"b", []ServerID{"b"}}}
	if apply(t, m, AdoptVolumes([]Volume{plain}))[0].Err == nil {
		t.Error("a column is adopted as a volume")
	}
	before := m.View()
	apply(t, m, RemoveSet(set))
	refused(t, m, PutSet(newSet(7)), ErrRemoved)
	if now := m.View(); before.SetOf(7) != set || before.SetOf(8) != nil || before.ColumnCountOn("a") != 1 || now.SetOf(7) != nil || now.ColumnCountOn("a") != 0 {
		t.Error("a view has the wrong sets")
	}
}

func TestOnlyThePromisedColumnIsRecorded(t *testing.T) {
	m, open := machineWithSet(t)
	promise, rebuilt := Column{"a", 1, 2, "d", 0, false}, Column{"d", 2, 2, "", 0, false}
	refused(t, m, PutSet(open.With(0, promise)), ErrMalformed)
	closed := apply(t, m, PutSet(open.In(ReadOnly)))
	refused(t, m, PutSet(closed.In(Writable)), ErrConflict)
	promised := apply(t, m, PutSet(closed.With(0, promise)))
	refused(t, m, PutSet(closed.With(0, rebuilt)), ErrConflict)
	refused(t, m, RemoveSet(closed), ErrConflict)
	withdrawn := apply(t, m, PutSet(promised.With(0, Column{"a", 1, 2, "", 0, false})))
	refused(t, m, PutSet(withdrawn.With(0, rebuilt)), ErrConflict)
	refused(t, m, PutSet(withdrawn.With(0, promise)), ErrConflict)
	promised = apply(t, m, PutSet(withdrawn.With(0, Column{"a", 1, 3, "d", 0, false})))
	done := apply(t, m, PutSet(promised.With(0, Column{"d", 3, 3, "", 0, false})))
	refused(t, m, PutSet(done.With(0, Column{"a", 1, 3, "", 0, false})), ErrConflict)
}

func withTwins(s *Set) *Set {
	s = s.In(ReadOnly).With(0, Column{Holder: "a", Epoch: 1, Promised: 2})
	s.Twins = Twins{Placement: blob.Placement{Servers: 2}, Members: []ServerID{"d", "a", "c"}}
	return s
}

func TestTwinsBecomeAVolumeThatOutlivesItsSet(t *testing.T) {
	m, set := machineWithSet(t)
	set = apply(t, m, PutSet(withTwins(set)))
	refused(t, m, RemoveServer("d"), ErrServerInUse)
	refused(t, m, PutSet(set.With(2, Column{Ordinary: true, Promised: 1})), ErrMalformed)
	set = apply(t, m, PutSet(set.With(0, Column{Ordinary: true, Promised: 2})))
	refused(t, m, PutSet(set.With(0, Column{Holder: "a", Epoch: 9, Promised: 9})), ErrConflict)
	restored := New()
	if err := restored.Restore(bytes.NewReader(encoded(t, m))); err != nil {
		t.Fatal(err)
	}
	apply(t, restored, RemoveSet(set))
	v, _ := restored.Volume(5)
	if view := restored.View(); view.Removed(5) || !view.Removed(7) || v.Epoch != 2 || v.Primary != "d" || v.Copies() != 3 || v.Asked() != set.Placement {
		t.Errorf("%+v", v)
	}
}

func TestReopeningRaisesAllEpochs(t *testing.T) {
	m, set := machineWithSet(t)
	set = apply(t, m, PutSet(set.In(ReadOnly))).In(Writable)
	for position, holder := range set.Holders() {
		refused(t, m, PutSet(set), ErrConflict)
		set = set.With(position, Column{Holder: holder, Epoch: 2, Promised: 2})
	}
	set = apply(t, m, PutSet(set))
	refused(t, m, PutSet(set.With(0, Column{Holder: "d", Epoch: 3, Promised: 3})), ErrConflict)
}

func FuzzSets(f *testing.F) {
	_, set := machineWithSet(f)
	f.Add(PutSet(set.In(ReadOnly).With(1, Column{"b", 1, 2, "d", 0, false})).Bytes())
	f.Add(PutSet(newSet(1)).Bytes())
	f.Add(PutSet(withTwins(set)).Bytes())
	f.Add(RemoveSet(set).Bytes())
	f.Fuzz(func(t *testing.T, command []byte) {
		m, _ := machineWithSet(t)
		m.Apply(command)
		before, restored := encoded(t, m), New()
		if restored.Restore(bytes.NewReader(before)) != nil || !bytes.Equal(encoded(t, restored), before) || restored.View().SetCount() != m.View().SetCount() {
			t.Fatal("the snapshot is not restored")
		}
	})
}

func TestSetRefusesWhatDoesNotFollow(t *testing.T) {
	m, set := machineWithSet(t)
	raised := func(holders ...ServerID) *Set {
		next := set.In(Writable)
		for position, holder := range holders {
			next = next.With(position, Column{Holder: holder, Epoch: 9, Promised: 9})
		}
		return next
	}
	refused(t, m, PutSet(raised("a", "b", "c")), ErrConflict) // it is still open
	set = apply(t, m, PutSet(set.In(ReadOnly).With(0, Column{"a", 1, 3, "d", 0, false})))
	refused(t, m, PutSet(raised("a", "b", "d")), ErrConflict)
	refused(t, m, PutSet(raised("a", "b", "c").In(Creating)), ErrConflict)
	for _, c := range []Column{{"b", 1, 3, "", 0, false}, {"a", 2, 3, "", 0, false}, {"d", 2, 3, "", 0, false}, {"a", 1, 2, "d", 0, false}, {Ordinary: true, Promised: 2}} {
		refused(t, m, PutSet(set.With(0, c)), ErrConflict)
	}
	for _, change := range []func(*Set){func(s *Set) { s.ID++ }, func(s *Set) { s.Collection = "other" }} {
		next := *set
		change(&next)
		refused(t, m, PutSet(&next), ErrConflict)
	}
	strange := set.In(ReadOnly)
	strange.Twins = Twins{Members: []ServerID{"unknown"}}
	refused(t, m, PutSet(strange), ErrNoServer)
	refused(t, m, RemoveSet(newSet(50)), ErrConflict)
	set = apply(t, m, PutSet(set.With(0, Column{Ordinary: true, Promised: 3})))
	refused(t, m, PutSet(set.With(0, Column{Holder: "a", Epoch: 1, Promised: 3})), ErrConflict)

	wide := newSet(20)
	wide.Scheme, wide.Columns = Scheme{Data: 2, Parity: 2}, append(wide.Columns, Column{"d", 1, 1, "", 7, false})
	wide = apply(t, m, PutSet(wide)).In(ReadOnly)
	wide.Scheme = Scheme{Data: 3, Parity: 1}
	refused(t, m, PutSet(wide), ErrConflict)
}
