package columns

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/erasure/columnclient"
	"weed/replication"
)

// The steps need a whole server, so their tests are in package volume.

func TestOnlyAWholeMemberIsASource(t *testing.T) {
	for _, c := range []struct {
		self           replication.Server
		epoch, wholeIn uint64
		want           bool
	}{{"a", 3, 3, true}, {"a", 3, 2, true}, {"a", 3, 1, false}, {"a", 1, 0, false}, {"b", 3, 3, false}} {
		if hasAllFragments(c.self, replication.Config{Epoch: c.epoch, Primary: "a", Members: []replication.Server{"a"}}, c.wholeIn) != c.want {
			t.Errorf("%+v is wrong", c)
		}
	}
}

func TestTheWaitForASourceEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), sourcePatience+time.Second)
		defer cancel()
		r := reader{Reader: columnclient.Reader{Ctx: ctx}}
		for _, want := range []time.Duration{0, sourcePatience, time.Second} {
			began := time.Now()
			if probes := len(slices.Collect(r.retries(want > 0))); probes < quickProbes || time.Since(began) != want {
				t.Errorf("%d probes take %v, want %v", probes, time.Since(began), want)
			}
		}
	})
}
