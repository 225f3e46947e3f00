package node

import (
	"fmt"
	"log/slog"
	"testing"

	"weed/master/internal/async"
	"weed/master/state"
)

func TestOwnersWithoutARecordAreBounded(t *testing.T) {
	n := New(Config{}, slog.New(slog.DiscardHandler), async.RealTime{})
	n.Machine.Apply(state.PutServer(state.Server{ID: "a:0"}).Bytes())
	o := &n.Owners
	o.byName = map[state.ServerID]Owner{}
	for i := range 2 * maxUnrecorded {
		o.put(state.ServerID(fmt.Sprint("a:", i)), Owner{"id", int64(i)})
	}
	if o.takeUnsaved(); len(o.byName) != maxUnrecorded+1 || o.Of("a:0") == "" || o.Of("a:1") != "" {
		t.Errorf("%d owners, with %q on record, and %q as the oldest other", len(o.byName), o.Of("a:0"), o.Of("a:1"))
	}
}
