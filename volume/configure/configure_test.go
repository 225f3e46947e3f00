package configure

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weed/client"
	"weed/internal/wire"
)

const refused = 7 // the volume that the master does not know

func decide(c wire.VolumeConfig) wire.Configured {
	if c.ID == refused {
		return wire.Configured{Error: "not found"}
	}
	c.Epoch = uint64(c.ID) + 100
	return wire.Configured{InForce: &c}
}

// Wishes that come while a request is under way share the next ones, and each gets its own answer.
func TestWishesShareRequests(t *testing.T) {
	const wishes = wire.MaxConfigured + 10
	for name, row := range map[string]struct {
		knowsMany bool
		requests  int64
	}{"this version": {true, 3}, "an earlier master": {false, wishes + 2}} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int64
			first, goOn := make(chan struct{}), make(chan struct{})
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if requests.Add(1) == 1 {
					close(first)
					<-goOn
				}
				var one wire.VolumeConfig
				var many []wire.VolumeConfig
				switch in := json.NewDecoder(r.Body); {
				case r.URL.Path == wire.PathConfigure && in.Decode(&one) == nil && one.ID != refused:
					_ = json.NewEncoder(w).Encode(decide(one).InForce)
				case r.URL.Path == wire.PathConfigureMany && row.knowsMany && in.Decode(&many) == nil:
					var outcomes []wire.Configured
					for _, c := range many {
						outcomes = append(outcomes, decide(c))
					}
					_ = json.NewEncoder(w).Encode(outcomes)
				default:
					http.NotFound(w, r)
				}
			}))
			defer s.Close()
			c, err := client.New(client.Config{})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			a, master := New(c), strings.TrimPrefix(s.URL, "http://")
			var group sync.WaitGroup
			for id := range uint32(wishes) {
				group.Go(func() {
					got, err := a.Ask(t.Context(), master, wire.VolumeConfig{ID: id})
					if (err != nil) != (id == refused) || err == nil && got.Epoch != uint64(id)+100 {
						t.Errorf("volume %d: %+v, %v", id, got, err)
					}
				})
				<-first
			}
			for waiting := 0; waiting < wishes-1; runtime.Gosched() {
				a.mu.Lock()
				waiting = len(a.queues[master].waiting)
				a.mu.Unlock()
			}
			close(goOn)
			group.Wait()
			if n := requests.Load(); n != row.requests {
				t.Errorf("%d requests, want %d", n, row.requests)
			}
		})
	}
}
