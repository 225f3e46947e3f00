package stores

import (
	"testing"
	"time"

	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// skip has the holder of a column report skipped keys.
func (f *fixture) skip(epoch uint64, gaps wire.ColumnGaps) {
	f.t.Helper()
	column := wire.VolumeInfo{ID: 1, Column: wire.Column{Set: 7, Epoch: epoch, First: 1, Data: 2, Parity: 1, Phase: wire.ColumnClosed}, Gaps: gaps}
	f.Pass(time.Millisecond)
	beat := &wire.Heartbeat{URL: "v:1", Sequence: uint64(f.Now().UnixMilli()), Max: 9, Full: true, Columns: true, Volumes: []wire.VolumeInfo{column}}
	if _, err := f.Tree.Heartbeat(f.Now(), beat); err != nil {
		f.t.Fatal(err)
	}
	f.Status()
}

func beginWithSet(t *testing.T) (*fixture, *state.Set) {
	f := begin(t)
	column := state.Column{Holder: f.Join("v:1"), Epoch: 2, Promised: 2}
	set := &state.Set{ID: 7, First: 1, Scheme: state.Scheme{Data: 2, Parity: 1}, State: state.ReadOnly, Columns: []state.Column{column, column, column}}
	if _, err := node.Propose(f.Ctx, f.Store, state.PutSet(set)); err != nil {
		t.Fatal(err)
	}
	return f, set
}

func TestSkippedKeysWarnUntilTheStoreIsVerified(t *testing.T) {
	f, _ := beginWithSet(t)
	report := func(stripes *wire.StripeReport, warnings ...string) uint64 {
		t.Helper()
		r := old
		r.Stripes = stripes
		token := f.Report(&r).Skipped
		if f.warns(warnings...); (token != 0) != (len(warnings) > 0) {
			t.Fatalf("%+v gets the token %d", stripes, token)
		}
		return token
	}
	f.skip(1, wire.ColumnGaps{Skipped: 1}) // a former column
	report(&wire.StripeReport{})

	f.skip(2, wire.ColumnGaps{Skipped: 1})
	report(&wire.StripeReport{Drops: true})
	f.Pass(dropTime)
	judged := &wire.StripeReport{Judged: report(&wire.StripeReport{Drops: true}, wire.StoreUnverified)}
	report(judged)

	leaky := old
	leaky.Stripes = &wire.StripeReport{Judged: judged.Judged, Leaked: 1}
	f.Report(&leaky)
	f.warns(wire.StoreLeaked)

	f.Controller = New(f.Term, f.book) // the store has not reported to the next leader yet
	f.warns(wire.StoreUnverified)
	report(judged)

	f.skip(2, wire.ColumnGaps{Skipped: 1, SkippedSum: 5}) // another key
	report(judged, wire.StoreUnverified)
	report(nil)
}

func TestSkippedKeysAreNeedlessOnlyIfNoStoreMissesAnything(t *testing.T) {
	other := wire.StoreReport{ID: "other", Server: "b:1", Stripes: &wire.StripeReport{}}
	for name, c := range map[string]struct {
		change func(*fixture, *wire.StoreReport)
		want   bool
	}{
		"verified": {func(*fixture, *wire.StoreReport) {}, true},
		"emptied":  {func(_ *fixture, r *wire.StoreReport) { r.Stripes, r.Empty = nil, true }, true},
		"more keys since": {func(f *fixture, r *wire.StoreReport) {
			f.Report(r)
			f.Status()
			f.skip(2, wire.ColumnGaps{Skipped: 2})
		}, true},
		"a loss since": {func(f *fixture, r *wire.StoreReport) {
			f.Report(r)
			f.Status()
			r.LostFiles = 1
		}, false},
		"another token":                 {func(_ *fixture, r *wire.StoreReport) { r.Stripes.Judged++ }, false},
		"no word of stripes":            {func(_ *fixture, r *wire.StoreReport) { r.Stripes = nil }, false},
		"unchecked":                     {func(_ *fixture, r *wire.StoreReport) { r.Unchecked = true }, false},
		"restoring":                     {func(_ *fixture, r *wire.StoreReport) { r.Restoring = true }, false},
		"only a new store":              {func(_ *fixture, r *wire.StoreReport) { *r = wire.StoreReport{ID: "new", Server: "b:1", Empty: true} }, false},
		"another store is not verified": {func(f *fixture, _ *wire.StoreReport) { f.Report(&other) }, false},
		"another store is down": {func(f *fixture, _ *wire.StoreReport) {
			f.Report(&other)
			f.Pass(silence)
		}, false},
	} {
		f, set := beginWithSet(t)
		f.skip(2, wire.ColumnGaps{Skipped: 1})
		r := old
		r.Stripes = &wire.StripeReport{Judged: f.skipped.token}
		c.change(f, &r)
		f.Report(&r)
		f.Status()
		if got := f.Needless.In(set); (len(got) == 1 && got[0] == 1) != c.want {
			t.Errorf("%s: the needless columns are %d", name, got)
		}
		if got := f.Needless.In(set.With(0, state.Column{Epoch: 3})); got != nil {
			t.Errorf("%s: the verdict holds for a successor", name)
		}
	}
}
