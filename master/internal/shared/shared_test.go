package shared

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"testing"

	"weed/client"
	"weed/internal/cluster/clusterid"
	"weed/internal/task/outage"
	"weed/master/internal/async"
)

type fact struct{ Key, Revision int }

// A pair is the masters a and b. A master without a table runs 0.7.0.
type pair struct {
	id      clusterid.ID
	kind    Kind[int, fact]
	masters map[string]*Table[int, fact]
	posts   int
}

func newPair() *pair {
	return &pair{id: clusterid.New(), masters: map[string]*Table[int, fact]{}, kind: Kind[int, fact]{File: "facts", PerPage: 2,
		Encode: EncodeJSON[fact], Decode: DecodeJSON[fact], Key: func(f fact) int { return f.Key },
		Merge: func(own, theirs fact) (fact, bool) { return theirs, theirs.Revision > own.Revision }}}
}

func (p *pair) start(name, dir string, facts ...fact) *Table[int, fact] {
	log, id := slog.New(slog.DiscardHandler), p.id
	p.masters[name] = NewTable(New(Host{Dir: dir, Log: log, Troubles: outage.NewSet(log), Clock: async.RealTime{},
		Cluster: func() clusterid.ID { return id }, Others: func() []string { return []string{"b"} },
		Post: func(_ context.Context, master string, request, response *Message) (err error) {
			if p.posts++; p.masters[master] == nil {
				return &client.StatusError{Status: http.StatusNotFound}
			}
			*response, err = p.masters[master].all.Serve(request)
			return err
		}}), p.kind)
	p.masters[name].Put(facts...)
	return p.masters[name]
}

var five = []fact{{1, 1}, {2, 2}, {3, 1}, {4, 1}, {5, 1}}

func want(t *testing.T, got, facts []fact) {
	t.Helper()
	if slices.SortFunc(got, func(a, b fact) int { return a.Key - b.Key }); !slices.Equal(got, facts) {
		t.Errorf("got %v, want %v", got, facts)
	}
}

func TestEmptyDirectoryAtTheSameAddressGetsEverything(t *testing.T) {
	p, dir := newPair(), t.TempDir()
	a, b := p.start("a", t.TempDir(), fact{1, 1}, fact{2, 1}), p.start("b", t.TempDir(), five[1:]...)
	round := a.Lead()
	round(t.Context())
	want(t, a.All(), five)
	want(t, b.All(), five)
	round(t.Context())
	p.posts = 0
	if round(t.Context()); p.posts != 1 {
		t.Errorf("a round without changes takes %d requests", p.posts)
	}
	p.start("b", dir)
	round(t.Context())
	want(t, p.start("b", dir).All(), five)

	p.id = clusterid.New()
	stranger := p.start("b", dir)
	round(t.Context())
	want(t, stranger.All(), nil)
}

func TestCatchUpWaitsForTheRecordsAndSaves(t *testing.T) {
	p, dir, applied := newPair(), t.TempDir(), 3
	p.start("a", t.TempDir(), five...)
	p.kind.OneWay, p.kind.SavePulses, p.kind.IsEarly = true, 12, func(f fact) bool { return f.Key > applied }
	b := p.start("b", dir)
	if b.all.CatchUp(t.Context(), "a") == nil {
		t.Error("it has taken entries that are ahead of its records")
	}
	applied = 5
	if err := b.all.CatchUp(t.Context(), "a"); err != nil {
		t.Fatal(err)
	}
	want(t, p.start("b", dir).All(), five)
}

func TestOlderMasterIsServedAndThenUpgraded(t *testing.T) {
	p := newPair()
	var got []fact
	p.kind.Older = func(_ context.Context, _ string, send []fact, _ bool) ([]fact, error) {
		got = append(got, send...)
		return five[4:], nil
	}
	round := p.start("a", t.TempDir(), five[:4]...).Lead()
	round(t.Context())
	want(t, got, five)
	b := p.start("b", t.TempDir())
	round(t.Context())
	want(t, b.All(), five)
}

func TestChangesAreBounded(t *testing.T) {
	a := newPair().start("a", t.TempDir(), five...)
	for revision := range 1000 {
		a.Put(fact{3, revision})
	}
	if len(a.changes) > 2*len(five) || len(a.All()) != len(five) {
		t.Errorf("%d changes for %v", len(a.changes), a.All())
	}
}
