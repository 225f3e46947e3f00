package recovery

import "math/rand/v2"

// What the lost majority may have given out, and the survivor never heard of, is skipped. The length is drawn at random, so
// that two clusters that were both made of survivors of one, which only one should have been, do not give the same either.
const (
	// SkippedKeys is far more than masters lease in a day, and half of what volume servers accept above the last key
	// that they have heard of.
	SkippedKeys = 1 << 39
	// SkippedVolumes leaves ids for thousands of recoveries.
	SkippedVolumes = 1 << 17
)

// Skip draws how many of a sequence are skipped: at least half of most, and never more than half of what is left.
func Skip(most, left uint64) uint64 {
	most = min(most, left/2)
	return most/2 + rand.Uint64N(most/2+1)
}
