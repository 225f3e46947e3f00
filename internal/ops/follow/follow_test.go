package follow

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/cluster/live"
	"weed/internal/wire"
)

// notes is a Sink that describes each call.
type notes chan string

func (n notes) Record(r *live.Record)              { n <- r.Server + " " + r.Path }
func (n notes) Dropped(server string, lost uint64) { n <- fmt.Sprint(server, " dropped ", lost) }
func (n notes) State(server string, problem error) { n <- fmt.Sprint(server, " ", problem) }

func (n notes) want(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		select {
		case got := <-n:
			if !strings.HasPrefix(got, text) {
				t.Fatalf("%q, want %q", got, text)
			}
		case <-time.After(time.Minute):
			t.Fatalf("no %q", text)
		}
	}
}

func serve(t *testing.T, h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func TestServersJoinRestartAndAreTooOld(t *testing.T) {
	t.Parallel()
	restart := make(chan struct{})
	current := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", live.ContentType)
		fmt.Fprintf(w, `{"record":{"path":"/%s"},"dropped":3}`+"\n", r.FormValue("bucket"))
		w.(http.Flusher).Flush()
		select {
		case <-restart:
		case <-r.Context().Done():
		}
	})
	old := serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "<Error/>", http.StatusBadRequest) })
	var joined atomic.Int32
	servers := []wire.ServerOverview{{Role: wire.RoleVolume, Address: old}, {Role: wire.RoleFiler, Address: current}, {Role: wire.RoleGateway, Address: old}}
	cfg := Config{Filter: live.Filter{Bucket: "photos"}, Overview: func(context.Context) (wire.Overview, error) {
		return wire.Overview{Servers: servers[:1+joined.Load()]}, nil
	}}
	ctx, stop := context.WithCancel(t.Context())
	n, done := make(notes, 100), make(chan error, 1)
	go func() { done <- Run(ctx, cfg, n) }()
	n.want(t, "the masters they know no filer")
	joined.Add(1)
	session := []string{current + " <nil>", current + " dropped 3", current + " /photos"}
	n.want(t, "the masters <nil>")
	n.want(t, session...)
	restart <- struct{}{}
	n.want(t, current+" the connection has ended")
	n.want(t, session...)
	joined.Add(1)
	n.want(t, old+" it serves no trace (status 400)")
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestARefusalByAllServersEndsTheTrace(t *testing.T) {
	t.Parallel()
	address := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if user, _, given := r.BasicAuth(); given {
			http.Error(w, `{"error":"`+user+` may not trace"}`, http.StatusForbidden)
		} else {
			http.Error(w, `{"error":"log in"}`, http.StatusUnauthorized)
		}
	})
	n := make(notes, 100)
	err := Run(t.Context(), Config{Named: []string{address}, Login: func(context.Context, string) (string, string, error) { return "app", "s", nil }}, n)
	if n.want(t, address+" app may not trace"); err == nil {
		t.Error("no error")
	}
}
