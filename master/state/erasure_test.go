package state

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"weed/internal/blob"
)

// codedMachine has volume 7 with a code, and a policy.
func codedMachine(t testing.TB) *Machine {
	m := New()
	for _, command := range [][]byte{
		PutServer(Server{ID: "a:1"}).Bytes(), PutServer(Server{ID: "b:1"}).Bytes(),
		AdoptVolumes([]Volume{{ID: 7, Layout: Layout{DiskVersion: 3}, State: Writable, Epoch: 4, Group: Group{"a:1", []ServerID{"a:1"}}}}).Bytes(),
		SetErasure(codedChange()).Bytes(), SetPolicy("cold", Policy{Named, Scheme{Data: 4, Parity: 2}}).Bytes(),
	} {
		if err, failed := m.Apply(command).(error); failed {
			t.Fatal(err)
		}
	}
	return m
}

func codedChange() ErasureChange {
	return ErasureChange{ID: 7, Epoch: 4, Request: blob.Placement{Servers: 1}, Erasure: Erasure{Wish: Policy{Mode: Auto}, Sealed: true, Raised: true,
		Code: Code{ID: 9, Scheme: Scheme{Data: 2, Parity: 1}, Floor: 4096, Revision: 3, Holders: []ServerID{"a:1", "", "b:1"}}}}
}

func TestErasureRecord(t *testing.T) {
	before := encoded(t, codedMachine(t))
	m := New()
	if err := m.Restore(bytes.NewReader(before)); err != nil || !bytes.Equal(encoded(t, m), before) {
		t.Fatal("the snapshot is not restored:", err)
	}
	v, _ := m.Volume(7)
	want := codedChange().Erasure
	want.Revision = 1
	if !reflect.DeepEqual(v.Coding(), want) || v.State != ReadOnly || v.Wanted().Servers != 1 || v.Asked().Servers != 0 ||
		m.View().Policies()["cold"].String() != "4+2" {
		t.Fatalf("%+v, %+v", v, v.Coding())
	}
	if needed, _ := m.Format(); needed != 4 {
		t.Errorf("format %d", needed)
	}
	for name, change := range map[string]func(*ErasureChange){
		"an earlier revision": func(c *ErasureChange) { c.Erasure.Revision-- },
		"another epoch":       func(c *ErasureChange) { c.Epoch++ },
		"another placement":   func(c *ErasureChange) { c.Wanted = blob.Placement{} },
	} {
		c := v.ChangeErasure(Erasure{})
		change(&c)
		if _, err := Only(apply(t, m, SetErasure(c)), nil); !errors.Is(err, ErrConflict) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := Only(apply(t, m, SetStates([]StateChange{{7, 4, ReadOnly, Writable}})), nil); !errors.Is(err, ErrConflict) {
		t.Errorf("a sealed volume becomes writable: %v", err)
	}
	if err, _ := m.Apply(RemoveServer("b:1").Bytes()).(error); !errors.Is(err, ErrServerInUse) {
		t.Errorf("the holder of a shard is removed: %v", err)
	}

	// An operator's placement replaces the one that the masters would restore, and voids what was decided before.
	v, _ = Only(apply(t, m, ChangePlacements([]PlacementStep{{7, 4, Request, blob.Placement{Racks: 1}}})), nil)
	if e := v.Coding(); e.Raised || e.Revision != 2 || e.Code.ID != 9 || v.Asked().Racks != 1 {
		t.Errorf("%+v", e)
	}

	view := m.View()
	apply(t, m, SetStates([]StateChange{{7, 4, ReadOnly, Deleting}}))
	apply(t, m, RemoveVolumes([]blob.VolumeID{7}))
	apply(t, m, SetPolicy("cold", Policy{}))
	if m.HasErasure() || m.View().ShardCountOn("b:1") != 0 || view.ShardCountOn("b:1") != 1 || len(view.Policies()) != 1 {
		t.Error("something is left, or an earlier view has changed")
	}
}

func TestMalformedErasure(t *testing.T) {
	for name, change := range map[string]func(*Erasure){
		"two shards on a server":  func(e *Erasure) { e.Code.Holders[1] = "a:1" },
		"too few holders":         func(e *Erasure) { e.Code.Holders = e.Code.Holders[1:] },
		"a code without a seal":   func(e *Erasure) { e.Sealed = false },
		"a code without a floor":  func(e *Erasure) { e.Code.Floor = 0 },
		"an impossible scheme":    func(e *Erasure) { e.Code.Scheme = Scheme{Data: 1, Parity: 2} },
		"a wish without a scheme": func(e *Erasure) { e.Wish.Mode = Named },
	} {
		c := codedChange()
		change(&c.Erasure)
		if _, err := parse(SetErasure(c).Bytes()); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestErasureBytes(t *testing.T) {
	for want, command := range map[string][]byte{
		"0112" + "00000007" + "0000000000000004" + "0001" + "0000000000000000" + "030000" + "0300" + "0201" + "0000000000000009" + "0000000000001000" +
			"0003" + "03" + "0003613a31" + "0000" + "0003623a31": SetErasure(codedChange()).Bytes(),
		"0113" + "000161" + "040402": SetPolicy("a", Policy{Named, Scheme{Data: 4, Parity: 2}}).Bytes(),
	} {
		if got := hex.EncodeToString(command); got != want || New().FormatOf(command) != 4 {
			t.Errorf("%s in format %d, want %s", got, New().FormatOf(command), want)
		}
	}
}

// FuzzErasure checks that each state that a command leads to has a snapshot that is restored.
func FuzzErasure(f *testing.F) {
	v, _ := codedMachine(f).Volume(7)
	f.Add(SetErasure(v.ChangeErasure(v.Coding())).Bytes())
	f.Add(SetPolicy("", Policy{Mode: Copies}).Bytes())
	f.Fuzz(func(t *testing.T, command []byte) {
		m := codedMachine(t)
		m.Apply(command)
		before := encoded(t, m)
		if m = New(); m.Restore(bytes.NewReader(before)) != nil || !bytes.Equal(encoded(t, m), before) {
			t.Fatal("the snapshot is not restored")
		}
	})
}
