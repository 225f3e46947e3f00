package cmd

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"weed/client"
	"weed/cmd/internal/local"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/wire"
)

// A keyAsker is a server that refuses all requests with 401, and keeps what they have shown.
type keyAsker struct {
	address   string
	accessKey atomic.Value // string
	gotBody   atomic.Bool
}

// newKeyAsker starts a server, which proves a secret unless proof is nil.
func newKeyAsker(t *testing.T, proof *trust.Trust) *keyAsker {
	a := new(keyAsker)
	a.accessKey.Store("")
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if accessKey, _, given := r.BasicAuth(); given {
			a.accessKey.Store(accessKey)
		}
		if n, _ := io.Copy(io.Discard, r.Body); n > 0 {
			a.gotBody.Store(true)
		}
		http.Error(w, `{"error":"this needs a key"}`, http.StatusUnauthorized)
	}))
	if proof != nil {
		server.Listener = tls.NewListener(server.Listener, proof.Server())
	}
	server.Start()
	t.Cleanup(server.Close)
	a.address = server.Listener.Addr().String()
	return a
}

// masterWithFiler returns the address of a simulated master. It lists no filer if the filer's address is "".
func masterWithFiler(t *testing.T, filer string, closed bool) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var o wire.Overview
		if r.URL.Path == wire.PathCommands && closed {
			w.Header().Set(wire.HeaderRefusal, string(wire.RefusedNoSecret))
			w.WriteHeader(http.StatusUnauthorized)
		} else if filer != "" {
			o.Servers = []wire.ServerOverview{{Role: wire.RoleFiler, Address: filer}}
		}
		_ = json.NewEncoder(w).Encode(o)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func TestWhichFilerGetsWhichKey(t *testing.T) {
	t.Setenv(accessKeyVariable, "")
	t.Setenv("AWS_ACCESS_KEY_ID", "aws")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv(local.Variable, t.TempDir())
	own := secret.New()
	for name, c := range map[string]struct {
		listed, closed, named bool
		proof                 *trust.Trust
		weedKey, want         string
		getsOrders            bool
	}{
		"listed by an open store":                   {listed: true},
		"listed by an open store, with weed's key":  {listed: true, weedKey: "weed"},
		"at the default address":                    {},
		"at the default address of a closed store":  {closed: true, weedKey: "weed"},
		"listed by a closed store":                  {listed: true, closed: true, getsOrders: true},
		"listed by a closed store, with weed's key": {listed: true, closed: true, weedKey: "weed", want: "weed", getsOrders: true},
		"named":           {named: true, want: "aws", getsOrders: true},
		"with the secret": {listed: true, proof: trust.New(own, trust.Required), want: "aws", getsOrders: true},
	} {
		t.Run(name, func(t *testing.T) {
			asker, listed := newKeyAsker(t, c.proof), ""
			s := &shellServers{filer: asker.address, filerNamed: c.named}
			if c.listed {
				listed = asker.address
			}
			s.known = client.Config{Masters: []string{masterWithFiler(t, listed, c.closed)}, AccessKey: c.weedKey, SecretKey: "secret"}
			s.secret = func() (*secret.Secret, error) { return nil, errors.New("no stored key") }
			var err error
			if s.masters, err = client.New(s.known); err != nil {
				t.Fatal(err)
			}
			defer s.masters.Close()
			if c.proof != nil {
				s.known.Trust = trust.New(own, trust.Optional)
			}
			f, err := s.findFiler(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if _, err := f.Stat(t.Context(), "/"); !errors.Is(err, client.ErrForbidden) {
				t.Errorf("the refusal: %v", err)
			}
			_, _ = f.Sites(t.Context(), wire.SiteOrder{Do: wire.SiteAdd, Key: "of the link"})
			_, _ = f.ChangeTarget(t.Context(), wire.TargetOrder{SigningKey: "of the target"})
			if got := asker.accessKey.Load(); got != c.want || asker.gotBody.Load() != c.getsOrders {
				t.Errorf("the filer got the key %q, want %q; it got orders: %v", got, c.want, asker.gotBody.Load())
			}
		})
	}
}

func TestVolumeServersGetTheKeyOnlyInAClosedStore(t *testing.T) {
	for closed, want := range map[bool]string{false: "", true: "weed"} {
		asker := newKeyAsker(t, nil)
		c, err := client.New(client.Config{Masters: []string{masterWithFiler(t, "", closed)}, AccessKey: "weed", SecretKey: "secret"})
		if err != nil {
			t.Fatal(err)
		}
		_ = c.GetJSON(t.Context(), asker.address, "/status", nil)
		if got := asker.accessKey.Load(); got != want {
			t.Errorf("closed %v: the server got the key %q", closed, got)
		}
		c.Close()
	}
}

func TestNoKeyFollowsARedirect(t *testing.T) {
	asker := newKeyAsker(t, nil)
	named := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "http://"+asker.address, http.StatusFound)
	}))
	defer named.Close()
	s := &shellServers{keyGuard: keyGuard{known: client.Config{AccessKey: "weed", SecretKey: "secret"}}}
	f, err := s.open(t.Context(), named.Listener.Addr().String(), true)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Stat(t.Context(), "/"); !errors.Is(err, client.ErrForbidden) || asker.accessKey.Load() != "" {
		t.Errorf("the other server got the key %q: %v", asker.accessKey.Load(), err)
	}
}
