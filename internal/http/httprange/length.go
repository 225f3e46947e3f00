package httprange

import (
	"errors"
	"math"
)

// ErrTooLong refuses a response whose length does not fit an int.
var ErrTooLong = errors.New("a server on a 32-bit system sends less than 2 GiB in one response: ask for smaller ranges, or use a 64-bit system")

// CheckLength comes before the length of a response is converted to the int that the HTTP server takes. On a 32-bit system the conversion
// would turn 5 GiB into 1 GiB, and the client would take that part for the whole.
func CheckLength(length int64) error { return checkLength(length, math.MaxInt) }

func checkLength(length, maxInt int64) error {
	if length > maxInt {
		return ErrTooLong
	}
	return nil
}
