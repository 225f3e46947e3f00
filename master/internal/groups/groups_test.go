package groups

import (
	"sync"
	"testing"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/term/termtest"
	"weed/master/state"
)

// What is asked for while an entry of the Raft log is on its way shares the next one.
func TestConfiguresShareEntries(t *testing.T) {
	f := termtest.New(t)
	a, b := f.Join("a:1"), f.Join("b:1")
	const volumes = 200
	f.Volumes(volumes, a, b)
	g := New(f.Term)
	g.Start()
	g.swaps.proposing.Lock() // as while an entry is on its way
	goOn := sync.OnceFunc(g.swaps.proposing.Unlock)
	defer goOn()
	before := f.Machine.Revision()
	var wg sync.WaitGroup
	for id := uint32(1); id <= volumes; id++ {
		for _, only := range []state.ServerID{a, b} { // one of which is late
			swap := g.Configure(&wire.VolumeConfig{ID: id, Epoch: 2, Primary: string(only), Members: []string{string(only)}})
			wg.Go(func() {
				got, err := g.AwaitSwap(swap)
				if record, _ := f.Machine.Volume(blob.VolumeID(id)); err != nil || got.Epoch != 2 || record.Primary != got.Primary {
					t.Errorf("%+v, %v; on record %+v", got, err, record)
				}
			})
		}
	}
	goOn()
	wg.Wait()
	if entries := f.Machine.Revision() - before; entries > 3 {
		t.Fatalf("%d entries for %d changes", entries, volumes)
	}
}
