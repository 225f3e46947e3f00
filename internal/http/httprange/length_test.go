package httprange

import (
	"math"
	"testing"
)

func TestLengthMustFitAnInt(t *testing.T) {
	for length, want := range map[int64]error{-1: nil, 2<<30 - 1: nil, 2 << 30: ErrTooLong, 5 << 30: ErrTooLong} {
		if got := checkLength(length, math.MaxInt32); got != want {
			t.Errorf("%d bytes with 32 bits: %v, want %v", length, got, want)
		}
		if fits := int64(int(length)) == length; (CheckLength(length) == nil) != fits {
			t.Errorf("%d bytes on this system: %v", length, CheckLength(length))
		}
	}
}
