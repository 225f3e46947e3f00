//go:build !race

package thin

// Stride is the step from one case to the next.
const Stride = 1
