// Package realtime judges how long a step of a test took by the real clock.
//
// A busy machine breaks any such bound, so only "make chaos" and the other runs with the build tag "long" enforce it.
// Elsewhere the rest of the test runs as usual, and a missed bound is logged.
package realtime

import (
	"testing"
	"time"
)

// AtMost reports a step that took longer than its bound. A test that calls AtMost belongs into the part "failover" in tools/ci/parts.go.
func AtMost(t testing.TB, bound, took time.Duration, step string) {
	t.Helper()
	if took <= bound {
		return
	}
	t.Logf("%s took %v, and may take %v", step, took.Round(time.Millisecond), bound)
	if enforced {
		t.Fail()
	}
}
