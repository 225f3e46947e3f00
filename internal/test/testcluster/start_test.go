//go:build integration

package testcluster_test

import (
	"strings"
	"testing"
	"time"

	"weed/internal/task/outage"
	"weed/internal/test/realtime"
	"weed/internal/test/testcluster"
)

// TestStartInAnyOrder: servers that are started one after the other wait for each other, and nothing of that is worth a
// warning.
func TestStartInAnyOrder(t *testing.T) {
	t.Parallel()
	for name, order := range map[string]string{"masters first": "mmmvvvf", "masters last": "fvvvmmm", "mixed": "vmfvmvm"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := testcluster.New(t)
			places, peers := testcluster.Peers(t, 3)
			var servers []*testcluster.Server
			began := time.Now()
			for _, kind := range order {
				var s *testcluster.Server
				switch kind {
				case 'm':
					s = c.StartMasterAt(places[len(c.Masters)], "-peers="+peers)
				case 'v':
					s = c.StartVolume("-mserver=" + peers)
				case 'f':
					s = c.StartFiler("-master=" + peers)
				}
				servers = append(servers, s)
			}
			c.WaitWritable()
			took := time.Since(began)
			realtime.AtMost(t, outage.Grace, took, "the start")
			for _, s := range servers {
				for line := range strings.Lines(s.Log()) {
					// A server that has waited for longer than the grace is right to warn.
					if line[0] == 'W' && took <= outage.Grace || line[0] == 'E' {
						t.Errorf("%s: %s", s.Addr, line)
					}
				}
			}
		})
	}
}
