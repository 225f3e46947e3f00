// Package thin thins out the sweeps and the simulators under the race detector.
//
// The detector makes computation about ten times slower, and the thousandth case of a sweep starts the same goroutines as the first.
// Without the detector, as in "make test", every case runs.
package thin

import "testing"

// Of returns how many of n cases to run. That is at least one.
func Of(n int) int { return (n + Stride - 1) / Stride }

// Omit skips a test under the race detector. It is for a test that needs all its cases, and runs no goroutines that other tests don't run.
func Omit(t *testing.T) {
	if Stride > 1 {
		t.Skip("it only computes, so it runs only without the race detector")
	}
}
