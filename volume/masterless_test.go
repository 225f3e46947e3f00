package volume

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"weed/internal/wire"
)

// A filer that -master names by mistake does not rename this server: with the right master all is as before.
func TestFilerIsNoMaster(t *testing.T) {
	filer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"name":"heartbeat","size":321}`))
	}))
	defer filer.Close()
	master := newFakeMaster(t)
	n := start(t, func(c *Config) {
		c.Masters, c.Pulse = []string{filer.Listener.Addr().String(), master.addr()}, 10*time.Millisecond
	})
	if beat, _ := master.await(t, 0, func(b wire.Heartbeat) bool { return b.Sequence > 1 }); beat.URL != n.Server.cfg.URL {
		t.Errorf("reports as %q, is %q", beat.URL, n.Server.cfg.URL)
	}
}
