package client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"weed/internal/wire"
)

func TestRefusalsGoByKindAndOlderOnesByWords(t *testing.T) {
	for _, c := range []struct {
		kind   wire.Refusal
		status int
		older  string // the message of release 0.5.0
		want   error
	}{
		{wire.RefusedNoVolume, 404, "No free volumes left!", ErrNoFreeVolumes},
		{wire.RefusedNoVolume, 500, "Cannot grow volume group! Not enough data node found!", ErrNoFreeVolumes},
		{wire.RefusedSlowDown, 503, "slow down: the disks are nearly full, and erasure coding is freeing space", ErrSlowDown},
		{wire.RefusedShardsLost, 503, "too few shards of this erasure-coded volume can be read", ErrShardsLost},
		{wire.RefusedNoEntry, 404, "not found", ErrNotFound},
		{wire.RefusedNoRoute, 404, "there is nothing at this path: it is not a fid and no path of the master", ErrNotFound},
		{wire.RefusedNoSecret, 401, "this needs the secret of the cluster: weed's own tools take -secretFile", ErrForbidden},
		{wire.RefusedNoAction, 403, "app may not do this: it needs the action Monitor", ErrForbidden},
		{wire.RefusedOnlyTLS, 400, "this server speaks TLS only: use https://, or give weed's own tools -tls.ca or -secretFile", ErrInvalid},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			message := c.older
			if r.URL.Path == "/newer" {
				w.Header().Set(wire.HeaderRefusal, string(c.kind))
				message = "other words"
			}
			w.WriteHeader(c.status)
			fmt.Fprintf(w, `{"error":%q}`, message)
		}))
		reach, err := New(Config{})
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"/newer", "/older"} {
			err := reach.GetJSON(t.Context(), server.Listener.Addr().String(), path, nil)
			if RefusalOf(err) != c.kind || !errors.Is(err, c.want) {
				t.Errorf("%v has the kind %q, want %q and %v", err, RefusalOf(err), c.kind, c.want)
			}
		}
		reach.Close()
		server.Close()
	}
}
