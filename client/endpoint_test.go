package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"testing"

	"weed/internal/cluster/clusterid"
)

func TestEndpoints(t *testing.T) {
	for _, row := range []struct {
		addr string
		tls  *tls.Config
		want endpoint
	}{
		{"a:1", nil, endpoint{hostKey{addr: "a:1"}, "a:1", "", ""}},
		{"a", nil, endpoint{hostKey{addr: "a:80"}, "a", "", "http"}},
		{"a/b/", new(tls.Config), endpoint{hostKey{addr: "a:443"}, "a", "/b", "https"}},
		{"https://[::1]/b", nil, endpoint{hostKey{addr: "[::1]:443"}, "[::1]", "/b", "https"}},
	} {
		if got, err := newPool(Config{TLS: row.tls}).endpointOf(hostKey{addr: row.addr}); err != nil || got != row.want {
			t.Errorf("%s: %+v, %v", row.addr, got, err)
		}
	}
}

func TestPublicAddressWithAPath(t *testing.T) {
	holder := &fakeVolume{}
	public := "http://" + serve(t, http.StripPrefix("/weed01", http.HandlerFunc(holder.handle)).ServeHTTP) + "/weed01"
	m := &fakeMaster{assigns: []Assignment{{FID: fid1, URL: deadAddr(t), PublicURL: public, Count: 1}}}
	m.place("3", serve(t, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, public+"/"+fid1, http.StatusFound) }))
	masters := []string{m.serve(t)}
	c, _ := newTestClient(t, Config{Masters: masters, UsePublicURLs: true})
	if _, err := c.Submit(bg, AssignOptions{}, &Blob{Data: []byte("content")}); err != nil {
		t.Fatal(err)
	}
	if got, _, err := c.Get(bg, fid1, nil); err != nil || string(got) != "content" {
		t.Errorf("a redirect: %q, %v", got, err)
	}
	if err := c.GetJSON(bg, public, "/status", nil); !errors.Is(err, ErrInvalid) {
		t.Errorf("a request that could carry a key: %v", err)
	}
	server, _ := newTestClient(t, Config{Masters: masters, Store: func(context.Context) (clusterid.Line, error) { return 1, nil }})
	if _, _, err := server.Get(bg, fid1, nil); !errors.Is(err, ErrUnavailable) {
		t.Errorf("a server has used a public address: %v", err)
	}
}
