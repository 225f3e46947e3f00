package registry

import (
	"fmt"
	"iter"
	"testing"
	"time"

	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

func TestPeers(t *testing.T) {
	t.Parallel()
	m := state.New()
	put := func(name, dataCenter, rack string) {
		m.Apply(state.PutServer(state.Server{ID: state.ServerID(name), DataCenter: dataCenter, Rack: rack}).Bytes())
	}
	now := time.Unix(1_700_000_000, 0)
	var f peers
	put("s00:1", "dc", "r")
	ignore := func(iter.Seq[string]) {}
	first := f.of("s00:1", 0, m.View(), now, ignore)
	if first == nil || len(first.Servers) != 0 || f.of("s00:1", first.Hash, m.View(), now, ignore) != nil {
		t.Fatalf("%+v", first)
	}
	for i := range 50 {
		put(fmt.Sprintf("s%02d:1", i), "dc", "r")
	}
	put("s01:1", "", node.GivenUp)
	put("s02:1", "", "")
	now = now.Add(time.Second)
	told := f.of("s00:1", first.Hash, m.View(), now, ignore)
	if told == nil || len(told.Servers) != wire.FellowCount || told.Servers[0] != "s02:1" || told.Servers[wire.FellowCount-1] != "s33:1" {
		t.Fatalf("%+v", told)
	}
	last := f.of("s49:1", 0, m.View(), now, ignore)
	if last == nil || len(last.Servers) != wire.FellowCount || last.Servers[0] != "s00:1" {
		t.Fatalf("%+v", last)
	}
	put("s40:1", "dc2", "r") // far away
	if again := f.of("s00:1", told.Hash, m.View(), now.Add(time.Second), ignore); again != nil {
		t.Errorf("it is told again: %+v", again)
	}
}
