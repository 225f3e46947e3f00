package lifecycle

import (
	"testing"
	"time"
)

func TestRuleRemovesOnlyWhatItNames(t *testing.T) {
	rule := Rule{Enabled: true, Days: 1, Filter: Filter{Prefix: new("tmp/"), Smaller: new(int64(10))}}
	s, written := (&Config{Rules: []Rule{rule}}).Schedule(Day), time.Unix(1e9, 0)
	named, later := &Object{Key: "tmp/a", Size: 9}, written.AddDate(1, 0, 0)
	if !s.Current(named, written).By(later) {
		t.Error("the rule removes nothing")
	}
	for what, due := range map[string]Due{
		"another prefix":   s.Current(&Object{Key: "photos/a", Size: 9}, written),
		"a larger object":  s.Current(&Object{Key: "tmp/a", Size: 10}, written),
		"an older version": s.Noncurrent(named, written, 0),
		"an upload":        s.Upload(named.Key, written),
	} {
		if due.By(later) {
			t.Errorf("the rule removes %s", what)
		}
	}
}
