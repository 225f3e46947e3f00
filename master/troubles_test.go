package master

import (
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"weed/internal/wire"
)

// What each pulse meets again is logged once, and once when it is over.
func TestCopyLeftIsLoggedOnce(t *testing.T) {
	log := &logLines{}
	f := start(t, nil)
	f.stop()
	f.log = slog.New(slog.NewTextHandler(log, nil))
	f.run()
	v := f.volumeServer("dc1", "r1", 7)
	var tries atomic.Int64
	v.http.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == wire.PathVolumeDelete {
			tries.Add(1)
		}
		v.ServeHTTP(w, r)
	})
	v.set(volumeInfo(3, "x", nil))
	v.set(volumeInfo(4, "x", nil))
	v.beat(true)
	v.answers(wire.PathVolumeDelete, 500)
	f.post("/col/delete?collection=x")
	f.pulses(4, v)
	f.expect("both copies to be tried again and again", tries.Load() >= 10)
	v.answers(wire.PathVolumeDelete, 0)
	f.pulses(1, v)
	f.expect("the end to be logged for both", strings.Count(log.String(), "a copy of a deleted volume that was left is gone") == 2)
	if n := strings.Count(log.String(), "a copy of a deleted volume is left"); n != 2 {
		t.Errorf("%d lines for two copies:\n%s", n, log)
	}
}
