package master

import (
	"strings"
	"sync"
	"testing"

	"weed/internal/wire"
)

// standStill makes a server answer nothing until goOn is called, or the test ends.
func (v *volumeServer) standStill() (goOn func()) {
	still := make(chan struct{})
	v.locked(func() { v.still = still })
	goOn = sync.OnceFunc(func() { close(still) })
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
	f.eventually("the blob to be deleted", func() (gone bool) {
		still.locked(func() { gone = len(still.blobs) == 0 })
		return gone
	})
	f.eventually("the server to count again", func() bool { return strings.Contains(f.post(stalledPath(a)).body, "false") })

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
	f.eventually("the term to be warm", func() bool { return !f.m.leadership.Leading().Term.Warming() })
	goOn := busy.standStill()
	f.post(stalledPath(a)).want(t, 200, `"elsewhere":false`)
	answer := make(chan reply, 1)
	go func() { answer <- f.get("/dir/assign?collection=new") }()
	growths := &f.m.leadership.Leading().Allocate.Growths
	f.eventually("the growth", func() bool { return growths.Len() > 0 || len(answer) > 0 })
	goOn()
	(<-answer).want(t, 200, busy.url)
}
