package state

import (
	"bytes"
	"encoding/hex"
	"testing"
)

func TestMachinesOfServers(t *testing.T) {
	m := New()
	apply(t, m, PutServer(Server{ID: "a:1"}))
	without := encoded(t, m)
	named := Server{ID: "a:1", Machine: "m", Machines: 3}
	command := PutServer(named).Bytes()
	if got, want := hex.EncodeToString(command), "0114"+"0003613a31"+"000000000000"+"00000000"+"00016d"+"00000003"; got != want || m.FormatOf(command) != 5 {
		t.Errorf("%s in format %d, want %s", got, m.FormatOf(command), want)
	}
	apply(t, m, PutServer(named))
	refused(t, m, PutServer(Server{ID: "a:1", Machines: 3}), ErrMalformed)

	restored := New()
	if err := restored.Restore(bytes.NewReader(encoded(t, m))); err != nil {
		t.Fatal(err)
	}
	s, _ := restored.Server("a:1")
	if needed, _ := restored.Format(); *s != named || needed != 5 || !restored.View().NamesMachines() {
		t.Errorf("restored %+v in format %d", s, needed)
	}
	apply(t, restored, PutServer(Server{ID: "a:1"}))
	if needed, _ := restored.Format(); needed != FirstFormat || !bytes.Equal(encoded(t, restored), without) {
		t.Errorf("a state without machines has format %d, or other bytes", needed)
	}
	if apply(t, m, RemoveServer("a:1")); m.View().NamesMachines() {
		t.Error("the machine of a removed server counts")
	}
}
