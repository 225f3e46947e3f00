package filer

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"weed/client"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

func TestServerClosesBesideStrangersWithoutALeader(t *testing.T) {
	stranger := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == wire.PathAppeal {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		w.Header().Set(wire.HeaderStore, clusterid.Line(2).String())
		w.WriteHeader(http.StatusMisdirectedRequest)
	}))
	defer stranger.Close()
	hanging := httptest.NewUnstartedServer(nil)
	defer hanging.Close()
	pin := new(clusterid.Pin)
	pin.Set(1)
	masters, err := client.New(client.Config{Store: pin.Send})
	if err != nil {
		t.Fatal(err)
	}
	defer masters.Close()
	r := &storeReporter{pin: pin, masters: masters, log: slog.New(slog.DiscardHandler),
		addresses: []string{hanging.Listener.Addr().String(), stranger.Listener.Addr().String()}}
	if r.appeal(t.Context()) || pin.Refusal() == "" || pin.Line() != 1 {
		t.Errorf("the server has the store %v, and the refusal %q", pin.Line(), pin.Refusal())
	}
}
