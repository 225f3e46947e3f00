//go:build integration && long && linux

package life

import (
	"cmp"
	_ "embed"
	"strings"
	"testing"
	"time"

	"weed/internal/test/loopdisk"
	"weed/internal/test/seeded"
)

// TestLife runs one life for each layout.
func TestLife(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout, func(t *testing.T) {
			if !*dryRun && !loopdisk.InPrivateMounts(t) {
				return
			}
			own := cmp.Or(*seed, seeded.Seed())
			steps := tell(own, layout, time.Duration(*minutes)*time.Minute, *release != "")
			if t.Logf("-life.seed=%d", own); *dryRun {
				t.Log(strings.Join(steps, "; "))
				return
			}
			live(t, own, steps)
		})
	}
	for _, fixed := range []struct{ name, steps string }{{"scrub", scrubLife}, {"full", fullLife}, {"metadata", metadataLife}, {"identity", identityLife}, {"word", wordLife},
		{"narrow", narrowLife}} {
		t.Run(fixed.name, func(t *testing.T) {
			if !*dryRun && loopdisk.InPrivateMounts(t) {
				live(t, 1, parseSteps(fixed.steps))
			}
		})
	}
}
