package client_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"weed/client"
	"weed/internal/wire"
)

// A filer opens to changes when it takes its masters for an old release.
func TestOnlyAMastersOwn404ShowsAnOldRelease(t *testing.T) {
	for body, isOld := range map[string]bool{
		`{"error":"there is nothing at this path: it is no fid and no path of the master"}`: true, // of 0.1.0 and 0.2.0

		`<html>404 page not found</html>`: false,
		`{"error":"no such upstream"}`:    false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, http.StatusNotFound) }))
		c, err := client.New(client.Config{Masters: []string{server.Listener.Addr().String()}, RetryWait: -1})
		if err != nil {
			t.Fatal(err)
		}
		_, keysErr := c.S3Keys(t.Context(), wire.S3Keys{})
		_, reportErr := c.ReportStore(t.Context(), &wire.StoreReport{})
		if errors.Is(keysErr, client.ErrNoS3Keys) != isOld || errors.Is(reportErr, client.ErrNoStores) != isOld {
			t.Errorf("%s: the keys fail with %q, and the report with %q", body, keysErr, reportErr)
		}
		_ = c.Close()
		server.Close()
	}
}
