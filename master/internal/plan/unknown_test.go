package plan

import (
	"testing"

	"weed/internal/wire"
	"weed/master/internal/place"
)

func TestUnknownShardsDoNotCountAsPresent(t *testing.T) {
	for _, c := range []struct {
		listed   int
		unlisted bool
		margin   int
		last     string
	}{{3, false, 1, "intact"}, {1, false, -1, "missing"}, {3, true, -2, "unknown"}} {
		f := codedFacts()
		f.Shards = f.Shards[:c.listed]
		for _, s := range f.Servers {
			s.Presence, s.Unlisted = place.Unknown, c.unlisted
		}
		v, _ := f.Describe()
		if o := Decide(f); v.Margin != c.margin || v.Shards[2].State != c.last || (o.Trouble.Kind == wire.TroubleTooFewShards) != (c.margin < 0) || len(o.Steps) > 0 {
			t.Errorf("%+v: %+v, %+v", c, v, o)
		}
	}
}

func TestAwaitedColumnsDoNotCountAsPresent(t *testing.T) {
	f := closedSet(4)
	f.Reports = f.Reports[:1]
	for _, s := range f.Servers[1:] {
		s.Presence = place.Away
	}
	if s, o := f.Describe(), DecideSet(f); s.Intact != 1 || s.Margin != -1 || !o.Unchecked || o.Missing > 0 {
		t.Errorf("%+v, %+v", s, o)
	}
}
