package node

import (
	"fmt"
	"testing"

	"weed/internal/cluster/clusterid"
	"weed/master/state"
)

func TestOwnersWithoutARecordAreBounded(t *testing.T) {
	n := nodeOf(clusterid.New(), t.TempDir())
	n.Machine.Apply(state.PutServer(state.Server{ID: "a:0"}).Bytes())
	o := &n.Owners
	for i := range 2 * maxUnrecorded {
		o.Put(owner{state.ServerID(fmt.Sprint("a:", i)), "id", int64(i)})
	}
	if o.Save() != nil || len(o.All()) != maxUnrecorded+1 || o.Of("a:0") == "" || o.Of("a:1") != "" {
		t.Errorf("%d owners, with %q on record, and %q as the oldest other", len(o.All()), o.Of("a:0"), o.Of("a:1"))
	}
}
