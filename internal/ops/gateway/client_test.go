package gateway

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weed/internal/test/freeport"
)

func TestEndpointHasTheSchemeOfTheGateway(t *testing.T) {
	ready := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	for _, server := range []*httptest.Server{httptest.NewServer(ready), httptest.NewTLSServer(ready)} {
		if got := Endpoint(t.Context(), server.Listener.Addr().String()).String(); got != server.URL {
			t.Errorf("%s, want %s", got, server.URL)
		}
		server.Close()
	}
}

// The masters list a gateway for some seconds after its death.
func TestUploadGoesToTheNextGateway(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		content, _ := io.ReadAll(r.Body)
		_, _ = io.WriteString(w, r.RequestURI+" "+string(content))
	}))
	defer server.Close()
	c := Client{Transport: NewTransport(nil), Addresses: []string{freeport.Addr(t), server.Listener.Addr().String()}}
	got, err := c.Do(t.Context(), Request{Method: http.MethodPut, Bucket: "a/b", Key: "../c d?", Content: strings.NewReader("content"), ContentBytes: 7})
	if err != nil || string(got) != "/a%2Fb/../c%20d%3F? content" {
		t.Error(string(got), err)
	}
}
