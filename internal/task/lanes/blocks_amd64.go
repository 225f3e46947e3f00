package lanes

import (
	"math"
	"math/big"

	"github.com/klauspost/cpuid/v2"
	"golang.org/x/sys/cpu"
)

// Package cpu obeys GODEBUG=cpu.avx2=off and cpu.avx=off, as Go does. But it does not know the SHA extensions.
func init() {
	if cpu.X86.HasAVX2 {
		// A lane takes 1.4 times as long as crypto/md5: two streams would be slower, and save little.
		MD5.lanes, MD5.minStreams, MD5.blocks = 8, 3, md5Blocks
	}
	if cpu.X86.HasAVX && cpuid.CPU.Has(cpuid.SHA) {
		SHA256.lanes, SHA256.minStreams, SHA256.blocks = 2, 2, sha256Blocks
	}
}

// sines are the constants of MD5's 64 steps (RFC 1321, section 3.4).
var sines = func() (t [64]uint32) {
	for i := range t {
		t[i] = uint32(math.Abs(math.Sin(float64(i+1))) * (1 << 32))
	}
	return t
}()

func md5Blocks(s *state, from *[maxLanes]*byte, n int) { md5AVX2(s, from, n, &sines) }

//go:noescape
func md5AVX2(s *state, from *[maxLanes]*byte, n int, sines *[64]uint32)

// roots are the constants of SHA-256's 64 rounds: the fractions of the cube roots of the first primes (FIPS 180-4, section 4.2.2).
var roots = func() (t [64]uint32) {
	for i, n := 0, int64(2); i < len(t); n++ {
		if big.NewInt(n).ProbablyPrime(0) { // exact below 2⁶⁴
			t[i] = uint32(uint64(math.Cbrt(float64(n)) * (1 << 32)))
			i++
		}
	}
	return t
}()

func sha256Blocks(s *state, from *[maxLanes]*byte, n int) {
	order := [maxWords]int{5, 4, 1, 0, 7, 6, 3, 2} // F, E, B, A and H, G, D, C, as the instructions want them
	var words [2][maxWords]uint32
	for i, word := range order {
		words[0][i], words[1][i] = s[word][0], s[word][1]
	}
	sha256NI(&words, from, n, &roots)
	for i, word := range order {
		s[word][0], s[word][1] = words[0][i], words[1][i]
	}
}

//go:noescape
func sha256NI(words *[2][maxWords]uint32, from *[maxLanes]*byte, n int, roots *[64]uint32)
