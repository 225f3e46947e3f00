package client

import (
	"net/http/httptest"
	"testing"
	"time"
)

func TestOnlyACrowdOfDownloadsGetsNarrowConnections(t *testing.T) {
	server := httptest.NewServer(nil)
	defer server.Close()
	p := newPool(Config{MaxConnsPerHost: 256, IOTimeout: time.Minute})
	defer p.close()
	var open []*conn
	for i := range wideDownloads + 1 {
		cn, err := p.get(t.Context(), hostKey{addr: server.Listener.Addr().String()}, false, &outgoing{idempotent: true})
		if err != nil || cn.isNarrow != (i == wideDownloads) {
			t.Fatalf("the download %d has the wrong window: %v", i, err)
		}
		cn.host.detach(cn, nil)
		open = append(open, cn)
	}
	h := open[0].host
	for _, cn := range open {
		h.put(cn, true)
	}
	if len(h.idle) != wideDownloads || h.detached.Load() != 0 {
		t.Errorf("%d connections are kept, and %d downloads are counted", len(h.idle), h.detached.Load())
	}
}
