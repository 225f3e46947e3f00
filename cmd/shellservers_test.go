package cmd

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weed/client"
)

func TestShellTakesTheDefaultOnlyIfItIsOfTheCluster(t *testing.T) {
	var addresses [3]string
	for i := range addresses {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		addresses[i] = ln.Addr().String()
	}
	if got := choose(t.Context(), addresses[:2], addresses[2]); got != addresses[0] {
		t.Errorf("beside another cluster's server it took %s of %v", got, addresses)
	}
	if got := choose(t.Context(), addresses[:], addresses[2]); got != addresses[2] {
		t.Errorf("it took %s of %v", got, addresses)
	}
}

// Otherwise fs.rm would reach whichever store has the default ports.
func TestShellTakesNoDefaultWhileItsNamedMastersAreDown(t *testing.T) {
	other, down := httptest.NewServer(nil), httptest.NewServer(nil)
	defer other.Close()
	down.Close()
	masters, err := client.New(client.Config{Masters: []string{down.Listener.Addr().String()}, RetryWait: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer masters.Close()
	usual := other.Listener.Addr().String()
	s := &shellServers{keyGuard: keyGuard{masters: masters}, filer: usual, gateway: usual}
	if got := s.findGateway(t.Context()); got != usual {
		t.Errorf("without -master, the gateway is %q", got)
	}
	s.mastersNamed = true
	if _, err := s.findFiler(t.Context()); err == nil || s.findGateway(t.Context()) != "" {
		t.Errorf("the shell takes a server at a default address (%v)", err)
	}
}

func TestShellTakesNoDefaultThatItsNamedStoreDoesNotUse(t *testing.T) {
	other := httptest.NewServer(nil)
	defer other.Close()
	usual := other.Listener.Addr().String()
	s := &shellServers{filer: usual, gateway: usual, mastersNamed: true}
	s.known.Masters = []string{masterWithFiler(t, "", false)}
	var err error
	if s.masters, err = client.New(s.known); err != nil {
		t.Fatal(err)
	}
	defer s.masters.Close()
	if _, err := s.findFiler(t.Context()); err == nil || s.findGateway(t.Context()) != "" {
		t.Errorf("the shell takes a server at a default address (%v)", err)
	}
	s.known.Masters = []string{"localhost:9333"} // the client keeps the address of the test's master
	if got := s.findGateway(t.Context()); got != usual {
		t.Errorf("beside masters at the default address, the gateway is %q", got)
	}
}

func TestLimitedKeyIsToldWhyNoFilerIsFound(t *testing.T) {
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer refusing.Close()
	address := refusing.Listener.Addr().String()
	masters, err := client.New(client.Config{Masters: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	defer masters.Close()
	for _, gateway := range []string{"", address} {
		s := &shellServers{keyGuard: keyGuard{masters: masters}, gateway: gateway, gatewayNamed: gateway != ""}
		if _, err := s.findFiler(t.Context()); err == nil || !strings.Contains(err.Error(), "administrator's key") {
			t.Errorf("with -s3=%s: %v", gateway, err)
		}
	}
}
