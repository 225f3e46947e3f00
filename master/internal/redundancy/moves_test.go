package redundancy

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"weed/internal/wire"
	"weed/master/internal/groups"
	"weed/master/internal/plan"
	"weed/master/internal/recovery"
	"weed/master/internal/term/termtest"
)

// A server that has a copy, and has not reported it, has not failed. When the move is given up, its copy stays and it is not avoided.
func TestUnreportedCopyOutlastsTheMove(t *testing.T) {
	servers := func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case wire.PathVolumeCreate:
			w.WriteHeader(http.StatusConflict)
		case wire.PathVolumeDelete:
			t.Error("a copy is deleted")
		}
	}
	f := termtest.New(t)
	primary, other := httptest.NewServer(http.HandlerFunc(servers)), httptest.NewServer(http.HandlerFunc(servers))
	defer primary.Close()
	defer other.Close()
	from, to := f.Join(primary.Listener.Addr().String()), f.Join(other.Listener.Addr().String())
	f.Volumes(1, from)
	c := New(f.Term, recovery.New(f.Term, nil, f.Machine.View()), groups.New(f.Term), func() bool { return false })
	c.Start()
	follow := func() (Progress, error) {
		return c.Follow(1, from, to, func() (bool, error) { return c.MoveCopy(1, from, to) })
	}
	const waits = "has a copy that it has yet to report"
	if _, err := follow(); err != nil {
		t.Fatal(err)
	}
	f.Settle()
	if p, err := follow(); err != nil || !strings.Contains(p.Doing, waits) {
		t.Fatalf("%+v, %v", p, err)
	}
	if open := c.peek(volumeKey(1)).memory.Transfer; open.Made || open.Tried {
		t.Fatalf("%+v", open)
	}
	f.Pass(plan.StallTimeout + f.Cfg.Pulse)
	if c.TransferOf(1) != nil {
		t.Fatal("the move was not given up")
	}
	if len(c.peek(volumeKey(1)).memory.Notes) > 0 {
		t.Error("the server is avoided")
	}
	var failed *CopyError
	if _, err := follow(); !errors.As(err, &failed) || !strings.Contains(err.Error(), waits) {
		t.Errorf("the move has ended with %v", err)
	}
	if _, err := follow(); err != nil { // the error is reported once
		t.Error(err)
	}
}

func TestFactsOfAVolumeNameTheServerOfItsFormerColumn(t *testing.T) {
	f := termtest.New(t)
	f.Volumes(2, f.Join("127.0.0.1:1"))
	holder := string(f.Join("127.0.0.1:2"))
	column := wire.VolumeInfo{ID: 2, Version: 3, Column: wire.Column{Set: 7, Epoch: 1, First: 1, Data: 2, Parity: 1, Phase: wire.ColumnFormer}}
	if _, err := f.Tree.Heartbeat(f.Now(), &wire.Heartbeat{URL: holder, Max: 9, Full: true, Sequence: 1, Volumes: []wire.VolumeInfo{column}}); err != nil {
		t.Fatal(err)
	}
	c := New(f.Term, recovery.New(f.Term, nil, f.Machine.View()), groups.New(f.Term), func() bool { return false })
	if first, second := c.inspect(c.look(), 1).Formers, c.inspect(c.look(), 2).Formers; first != nil || !slices.Equal(second, []string{holder}) {
		t.Errorf("the volumes have former columns on %q and %q", first, second)
	}
}
