package md5lanes

import (
	"math"

	"golang.org/x/sys/cpu"
)

var hasLanes = cpu.X86.HasAVX2

// sines are the constants of the 64 steps (RFC 1321, section 3.4).
var sines = func() (t [64]uint32) {
	for i := range t {
		t[i] = uint32(math.Abs(math.Sin(float64(i+1))) * (1 << 32))
	}
	return t
}()

// blocks adds n bytes, a multiple of 64 and not 0, to each of eight digests. state has their words A, B, C and D.
func blocks(state *[4][lanes]uint32, from *[lanes]*byte, n int) { blocksAVX2(state, from, n, &sines) }

//go:noescape
func blocksAVX2(state *[4][lanes]uint32, from *[lanes]*byte, n int, sines *[64]uint32)
