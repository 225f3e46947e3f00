//go:build race

package thin

// Stride is the step from one case to the next. It is a prime, so that it does not follow a period of the cases.
const Stride = 7
