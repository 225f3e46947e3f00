package master

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weed/internal/wire"
)

// TestDiskCommandOutlivesTheLeader: a leader whose own directory is on the replaced disk steps down during the command.
// It must send the client to the next leader, and must not blame the volume server.
func TestDiskCommandOutlivesTheLeader(t *testing.T) {
	t.Parallel()
	masters := trio(t)
	leader, heir := masters[0], masters[1]
	arrived, goOn := make(chan struct{}, 1), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == wire.PathDisk {
			arrived <- struct{}{}
			<-goOn
		}
	}))
	defer server.Close()
	defer close(goOn)
	v := leader.volumeServer("dc1", "r1", 7)
	v.hb.URL = strings.TrimPrefix(server.URL, "http://")
	v.beat(true)

	responded := make(chan reply, 1)
	go func() { responded <- leader.post("/disk/replace?dir=/a&server=" + v.hb.URL) }()
	select {
	case <-arrived:
	case r := <-responded:
		t.Fatalf("the command was not sent: %d %s", r.status, r.body)
	}
	leader.insist("/cluster/transfer?peer="+heir.cfg.Address).want(t, 200, heir.cfg.Address)
	if r := (<-responded).want(t, 503, "try again"); r.header.Get("Retry-After") == "" {
		t.Error("clients would not repeat the command")
	}
}
