package node

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestLongStartStaysWithinItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		limit := time.Now().Add(10 * time.Second)
		extendDuring(ctx, func(by time.Duration) error {
			if time.Now().Before(limit) {
				limit = time.Now().Add(by)
			}
			return nil
		})
		if time.Now().After(limit) {
			t.Error("systemd would have killed the server")
		}
	})
}

func TestStartOfDisksNeedsEnoughChildren(t *testing.T) {
	child := func(handler http.HandlerFunc) string {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	up, failed := child(http.NotFound), child(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	for i, c := range []struct {
		volumes, seats []string
		want           bool
	}{
		{[]string{up, up, failed}, []string{up, up, failed}, true},
		{[]string{up, up, up}, []string{up, failed, failed}, false},
		{[]string{failed, failed, failed}, []string{up, up, up}, false},
	} {
		if got := (&childPorts{volumes: c.volumes, seats: c.seats, neededSeats: 2}).enoughRespond(t.Context()); got != c.want {
			t.Errorf("case %d: %v", i, got)
		}
	}
}
