// Package sweep sends bad requests to every route of every server, and checks that none harms the store.
//
// The routes and their parameters come from the source of the routers. Every address in a request is a loopback listener
// of the sweep, and every path is below its directory. docs/design/testing.md has the rules.
package sweep

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"testing"

	"weed/internal/test/seeded"
)

func TestMain(m *testing.M) {
	if os.Getenv(asWeed) != "" {
		os.Exit(runWeed())
	}
	debug.SetGCPercent(400) // the requests are garbage at once
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// onBothStores tries each route on an empty store, and on a store with data. Several stores share the routes, because
// a sweep often waits for its store to start.
func onBothStores(t *testing.T, routes []*route, do func(*sweep, []*route)) {
	var shares [3][]*route
	for i, r := range routes {
		shares[i%len(shares)] = append(shares[i%len(shares)], r)
	}
	var running sync.WaitGroup
	for name, hasData := range map[string]bool{"empty": false, "data": true} {
		for i, share := range shares {
			running.Go(func() {
				t.Run(fmt.Sprint(name, i), func(t *testing.T) {
					s := &sweep{store: newStore(t, hasData), reported: map[string]bool{}, refused: map[attempt]bool{},
						draw: rand.New(rand.NewPCG(seeded.Seed(), uint64(i)))}
					do(s, share)
					t.Logf("%d requests to %d stores", s.sent, s.starts-1)
				})
			})
		}
	}
	running.Wait()
}

// isInEverySample picks what no seed may leave out: each route and method with all rights. The empty store also gets a request
// without parameters, and a large form.
func (t trial) isInEverySample(hasData bool) bool {
	return (t.isUsual() || !hasData && (t.bare || t.large == &largeBodies[0])) && t.caller == t.callers()[len(t.callers())-1]
}

func TestSample(t *testing.T) {
	onBothStores(t, findRoutes(t), func(s *sweep, routes []*route) {
		s.thin = true
		var sample []trial
		for _, r := range routes {
			for _, t := range r.trials() {
				if !t.isUpload() && (t.isInEverySample(s.hasData) || s.draw.IntN(300) == 0) {
					sample = append(sample, t)
				}
			}
		}
		s.runInOrder(sample)
	})
}
