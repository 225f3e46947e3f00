package registry

import (
	"testing"
	"time"

	"weed/internal/wire"
)

// A change of the leader must not make a gateway look healthy until its next report.
func TestNextLeaderKnowsWhoIsUnready(t *testing.T) {
	var first, next Fronts
	now := time.Now()
	first.Note(wire.Front{Role: wire.RoleGateway, Address: "a:1", Unready: "no database"}, now)
	next.Inherit(first.List(now, time.Second), now)
	if got := next.List(now, time.Second); len(got) != 1 || got[0].Unready != "no database" {
		t.Errorf("%+v", got)
	}
}
