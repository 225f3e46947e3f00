package master

import (
	"strings"
	"sync"
	"testing"
	"time"

	"weed/internal/wire"
)

// standStill makes a server answer nothing until goOn is called, or the test ends.
func (v *volumeServer) standStill() (goOn func()) {
	still := make(chan struct{})
	v.locked(func() { v.still = still })
	endSilence := v.f.clock.Silence(v.url)
	goOn = sync.OnceFunc(func() {
		endSilence()
		close(still)
	})
	v.f.Cleanup(goOn)
	return goOn
}

func stalledPath(a assigned) string {
	volume, _, _ := strings.Cut(a.FID, ",")
	return wire.PathStalled + "?volumeId=" + volume + "&server=" + a.URL
}

func TestStalledPutGoesElsewhere(t *testing.T) {
	f := start(t, nil)
	still := f.joined("dc1", "r1", 28)
	a := f.assign("")
	goOn := still.standStill()
	f.post(stalledPath(a)).want(t, 200, `"elsewhere":false`) // there is no other place

	well := f.joined("dc1", "r1", 28)
	f.post(stalledPath(a)).want(t, 200, `"elsewhere":true`)
	for range 20 {
		if next := f.assign(""); next.URL != well.url {
			t.Fatalf("assigned %+v, want a fid on %s", next, well.url)
		}
	}

	still.locked(func() { still.blobs["/"+a.FID] = "stored too late" })
	f.post(wire.PathAbandon+"?fid="+a.FID).want(t, 202, "")
	goOn()
	f.pulses(1, still, well)
	f.expect("the blob to be deleted", still.stored() == 0)
	f.expect("the server to count again", strings.Contains(f.post(stalledPath(a)).body, "false"))

	a.URL = "127.0.0.1:1" // no member of the volume
	f.post(stalledPath(a)).want(t, 200, `"elsewhere":true`)
	f.post(wire.PathStalled+"?volumeId=x").want(t, 406, "volumeId")
	f.post(wire.PathAbandon+"?fid=x").want(t, 406, "fid")
}

// A server that was too busy to answer once is still a place for the volumes of a new collection.
func TestGrowthWaitsForAMuteServer(t *testing.T) {
	f := start(t, nil)
	busy := f.joined("dc1", "r1", 28)
	a := f.assign("")
	f.warmUp(busy)
	goOn := busy.standStill()
	f.post(stalledPath(a)).want(t, 200, `"elsewhere":false`)
	response := f.waiting("GET", "/dir/assign?collection=new")
	goOn()
	f.pass(time.Second)
	response().want(t, 200, busy.url)
}
