package leadership

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"weed/internal/test/seeded"
	"weed/internal/test/thin"
)

// A simRun says how chance decides in a store.
type simRun struct {
	// seed chooses the names of the servers, the order within their reports, the leader's random numbers, and the order of goroutines.
	seed uint64
	// parallel leaves the order of goroutines to Go.
	parallel bool
	// stripes says that clients write stripes whenever they get a set.
	stripes bool
	// history gets each command and heartbeat, unless it is nil.
	history *[]string
}

// note adds a message to the history. It needs s.mu.
func (s *simStore) note(server, path string, message any) {
	// A new leader probes its servers in an order without a seed. That order changes nothing while at most one server is down.
	if s.history != nil && path != "/healthz" {
		text, _ := json.Marshal(message)
		*s.history = append(*s.history, fmt.Sprintf("%s %s %s %s", s.Now().Format(time.StampMilli), server, path, text))
	}
}

// shuffle replaces the order of a map by an order that the seed chooses. It needs s.mu.
func shuffle[E any](s *simStore, all []E, compare func(a, b E) int) {
	slices.SortFunc(all, compare)
	s.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
}

func TestSameSeedGivesTheSameHistory(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	for name, live := range map[string]func(*testing.T, simRun){
		"vacuums": deleteAsMuchAsIsWritten,
		"copies":  func(t *testing.T, r simRun) { startForFaults(t, r, "copies").drainUnderFaults() },
		"stripes": func(t *testing.T, r simRun) { startForFaults(t, r, "dissolving").drainUnderFaults() },
		"shards":  func(t *testing.T, r simRun) { startForFaults(t, r, "machines").drainUnderFaults() },
	} {
		t.Run(name, func(t *testing.T) {
			var first, second []string
			live(t, simRun{seed: seeded.Seed(), history: &first})
			live(t, simRun{seed: seeded.Seed(), history: &second})
			for i := range min(len(first), len(second)) {
				if first[i] != second[i] {
					t.Fatalf("message %d differs:\n%s\n%s", i, first[i], second[i])
				}
			}
			if len(first) == 0 || len(first) != len(second) {
				t.Errorf("the histories have %d and %d messages", len(first), len(second))
			}
		})
	}
}

// The other tests run one goroutine at a time, which hides the races between controllers from the race detector.
func TestControllersInParallel(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"copies", "disks", "stripes"} {
		t.Run(kind, func(t *testing.T) {
			s := startForFaults(t, simRun{seed: seeded.Seed(), parallel: true}, kind)
			s.drainUnderFaults()
			s.remove(0.5)
			s.trickle(10)
			s.rest()
			s.wantWhole()
		})
	}
}
