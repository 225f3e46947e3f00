package stores

import (
	"testing"

	"weed/internal/wire"
)

// lead replaces the controller by one that has had no report.
func (f *fixture) lead() {
	f.Controller = New(f.Term, f.book)
	f.exchange()
}

func TestFindingsOutliveALeader(t *testing.T) {
	f, unchecked, lost := begin(t), old, old
	unchecked.Unchecked, lost.LostFiles = true, 2
	for _, c := range []struct {
		report wire.StoreReport
		want   []string
	}{{unchecked, []string{wire.StoreUnchecked}}, {lost, []string{wire.StoreLostFiles}}, {old, nil}} {
		f.want("accepted", c.report)
		f.warns(c.want...)
		f.lead()
		f.warns(c.want...)
	}
}

func TestHeirsWarnUntilTheMetadataKnowsOfThem(t *testing.T) {
	f := begin(t)
	if err := f.Term.Lineage.Inherit(f.Ctx, 7, true); err != nil {
		t.Fatal(err)
	}
	f.lead()
	for range 2 { // the first report was made before the server had heard of these masters
		f.warns(wire.StoreUnchecked)
		f.want("accepted", old)
	}
	f.warns()
	f.lead()
	f.warns()
}
