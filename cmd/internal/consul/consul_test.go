package consul

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// agent is an agent of Consul as far as services go.
type agent struct {
	mu       sync.Mutex
	services map[string]service
	changed  chan struct{} // gets a value after each change
}

type service struct {
	ID, Name, Address string
	Port              int
	Tags              []string
	Check             struct{ HTTP string }
}

func (a *agent) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch path := strings.TrimPrefix(r.URL.Path, "/v1/agent/service/"); {
	case path == "register":
		var s service
		if err := json.NewDecoder(r.Body).Decode(&s); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		a.services[s.ID] = s
		a.changed <- struct{}{}
	case strings.HasPrefix(path, "deregister/"):
		delete(a.services, strings.TrimPrefix(path, "deregister/"))
		a.changed <- struct{}{}
	default:
		s, ok := a.services[path]
		if !ok {
			http.Error(w, "unknown service ID: "+path, http.StatusNotFound)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"ID": s.ID, "Service": s.Name, "Address": s.Address, "Port": s.Port, "Tags": s.Tags})
	}
}

// next returns the one service after a change, "" for none.
func (a *agent) next(t *testing.T) (s service) {
	t.Helper()
	select {
	case <-a.changed:
	case <-time.After(20 * time.Second):
		t.Fatal("nothing changes at the agent")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s = range a.services {
	}
	return s
}

func TestAnnounce(t *testing.T) {
	fake := &agent{services: map[string]service{}, changed: make(chan struct{}, 8)}
	server := httptest.NewServer(fake)
	defer server.Close()
	a, err := NewAgent(server.Listener.Addr().String(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	a.look, a.ask = time.Millisecond, 2*time.Millisecond

	var leads atomic.Bool
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan struct{})
	go func() {
		defer close(done)
		a.Announce(ctx, Service{Name: "weed-master", Address: "[::1]:9333", Ready: "/readyz", Tags: []string{"dc1"}, Leads: leads.Load})
	}()
	want := service{ID: "weed-master-[::1]:9333", Name: "weed-master", Address: "::1", Port: 9333, Tags: []string{"http", "dc1"}}
	want.Check.HTTP = "http://[::1]:9333/readyz"
	if got := fake.next(t); !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}

	leads.Store(true)
	want.Tags = append(want.Tags, "leader")
	if got := fake.next(t); !reflect.DeepEqual(got, want) {
		t.Fatalf("after it began to lead: got %+v, want %+v", got, want)
	}

	fake.mu.Lock()
	clear(fake.services)
	fake.mu.Unlock()
	if got := fake.next(t); !reflect.DeepEqual(got, want) {
		t.Fatalf("after the agent forgot it: got %+v, want %+v", got, want)
	}

	stop()
	if got := fake.next(t); got.ID != "" {
		t.Fatalf("after its end: %+v is still there", got)
	}
	<-done
}
