package recovery

import "math/rand/v2"

// A recovered master skips the keys and ids that the lost majority may have handed out without its knowledge. The distance is random. So
// even two clusters that were recovered from the same cluster by mistake do not hand out the same values.
const (
	// SkippedKeys is far more than masters lease in a day, and half of what volume servers accept above the last key
	// that they have heard of.
	SkippedKeys = 1 << 39
	// SkippedVolumes leaves ids for thousands of recoveries.
	SkippedVolumes = 1 << 17
)

// Skip draws how many values of a sequence to skip: between most/2 and most. most is capped at half of the values that are left.
func Skip(most, left uint64) uint64 {
	most = min(most, left/2)
	return most/2 + rand.Uint64N(most/2+1)
}
