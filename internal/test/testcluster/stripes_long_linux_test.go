//go:build integration && long

package testcluster_test

import (
	"fmt"
	"testing"

	"weed/internal/test/loopdisk"
)

// TestStripesChaos repeats the faults of the short tests with other victims, and in their other order.
func TestStripesChaos(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	for round := uint64(1); round <= 3; round++ {
		t.Run(fmt.Sprint("disks", round), func(t *testing.T) { loseTwoOfEight(t, round) })
		t.Run(fmt.Sprint("machine", round), func(t *testing.T) { loseOneOfThree(t, round) })
		t.Run(fmt.Sprint("power", round), func(t *testing.T) { cutPowerAndBreakASector(t, round) })
	}
}
