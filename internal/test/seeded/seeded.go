// Package seeded gives tests their random input. The seed is fixed, so that the verdict on a commit can be repeated.
// The variable WEEDTEST_SEED gives another seed, and "make test SEED=new" draws one. Simulators run many seeds: see Histories.
package seeded

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"

	"pgregory.net/rapid"

	"weed/internal/test/thin"
)

const variable = "WEEDTEST_SEED"

// Seed returns the seed of this run, which is never 0.
func Seed() uint64 {
	text := cmp.Or(os.Getenv(variable), "1")
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil || seed == 0 {
		panic(fmt.Sprintf("%s=%s: the seed must be a positive number", variable, text))
	}
	return seed
}

// Check is rapid.Check with the seed of this run. The flag -rapid.seed, which a failed check prints, still wins.
// The race detector gets fewer cases.
func Check(t rapid.TB, property func(*rapid.T)) {
	t.Helper()
	seedRapid()
	rapid.Check(t, property)
}

var seedRapid = sync.OnceFunc(func() {
	if seed := flag.Lookup("rapid.seed").Value; seed.String() == "0" {
		_ = seed.Set(fmt.Sprint(Seed())) // any number is valid
	}
	if checks := flag.Lookup("rapid.checks"); checks.Value.String() == checks.DefValue {
		usual, _ := strconv.Atoi(checks.DefValue) // the flag is a number
		_ = checks.Value.Set(strconv.Itoa(thin.Of(usual)))
	}
})

// Rand takes the place of the top-level functions of math/rand, for draws that several goroutines share.
var Rand = rand.New(new(sharedSource))

type sharedSource struct {
	mu  sync.Mutex
	pcg *rand.PCG // created at the first draw, because go test notices a variable only if it is read while tests run
}

// Uint64 implements rand.Source.
func (s *sharedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pcg == nil {
		s.pcg = rand.NewPCG(Seed(), 0)
	}
	return s.pcg.Uint64()
}
