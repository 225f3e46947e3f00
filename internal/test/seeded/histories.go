package seeded

import (
	"cmp"
	"flag"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	budgetVariable = "WEEDTEST_BUDGET"
	// maxFailures ends a run, because one bug may fail thousands of histories.
	maxFailures = 5
)

// Histories chooses the seeds of a simulator. They count up from WEEDTEST_SEED. WEEDTEST_BUDGET is their number, such as 2500,
// or the time in which new histories begin, such as 2m.
type Histories struct {
	Count   int      // without a budget
	Kept    []uint64 // further seeds, such as seeds that once failed. They run if the first seed is 1, unless the budget is 1
	Workers int      // histories that run at once; default 1
	Parts   int      // calls of Run that share the time of one test; default 1
}

// Run runs each history as a subtest, which must not call t.Parallel. A history that fails prints the command that replays it.
// Run reports whether all default histories have passed. Only then can a test demand that some rare event has occurred.
func (h Histories) Run(t *testing.T, history func(t *testing.T, seed uint64)) (ranDefault bool) {
	t.Helper()
	b, err := h.readBudget()
	if err != nil {
		t.Fatal(err)
	}
	var ran, failed atomic.Int64
	var group sync.WaitGroup
	busy := make(chan struct{}, max(h.Workers, 1)-1) // the last worker blocks this loop, so that the time is read when a worker is free
	test, last := t.Name(), uint64(0)
	for seed := range b.seeds(h.Kept) {
		last = seed
		group.Go(func() {
			defer func() { <-busy }()
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				returned := false // a panic does not count as a failure until the cleanups have run
				t.Cleanup(func() {
					if ran.Add(1); t.Failed() || !returned && !t.Skipped() {
						failed.Add(1)
						t.Log("to replay this history:", replayCommand(test, seed))
					}
				})
				history(t, seed)
				returned = true
			})
		})
		if busy <- struct{}{}; failed.Load() >= maxFailures {
			break
		}
	}
	group.Wait()
	t.Logf("ran %d histories, from seed %d", ran.Load(), b.first)
	return b.withKept && failed.Load() == 0 && last >= uint64(h.Count) && ran.Load() >= int64(h.Count)
}

// A budget has either a count or a time.
type budget struct {
	first, count uint64
	time         time.Duration
	withKept     bool
}

func (h Histories) readBudget() (b budget, err error) {
	seed := cmp.Or(os.Getenv(variable), "1") // not Seed, because history 0 needs its replay too
	if b.first, err = strconv.ParseUint(seed, 10, 64); err != nil {
		return b, fmt.Errorf("%s=%s: the seed must be a number", variable, seed)
	}
	text := cmp.Or(os.Getenv(budgetVariable), strconv.Itoa(h.Count))
	if count, err := strconv.ParseUint(text, 10, 64); err == nil && count > 0 {
		b.count = count
	} else if d, err := time.ParseDuration(text); err == nil && d > 0 {
		b.time = d / time.Duration(max(h.Parts, 1))
	} else {
		return b, fmt.Errorf("%s=%s: give a positive count such as 2500, or a duration such as 2m", budgetVariable, text)
	}
	b.withKept = b.first == 1 && os.Getenv(budgetVariable) != "1"
	return b, nil
}

// seeds yields the kept seeds that are due, and then at least one more seed. No seed comes twice.
func (b budget) seeds(kept []uint64) iter.Seq[uint64] {
	if !b.withKept {
		kept = nil
	}
	return func(yield func(uint64) bool) {
		began := time.Now()
		for _, seed := range kept {
			if !yield(seed) {
				return
			}
		}
		for i := uint64(0); i < max(b.count, 1) || time.Since(began) < b.time; i++ {
			if !slices.Contains(kept, b.first+i) && !yield(b.first+i) {
				return
			}
		}
	}
}

// replayCommand returns the shell command that runs one history of a test from the root of the repository.
func replayCommand(test string, seed uint64) string {
	words := []string{fmt.Sprintf("%s=%d %s=1 go test -count=1", variable, seed, budgetVariable)}
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings {
			if s.Key == "-tags" || s.Key == "-race" {
				words = append(words, s.Key+"="+s.Value)
			}
		}
	}
	words = append(words, "-run", quote("^"+strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")+"$"), packageDir())
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			words = append(words, "-"+f.Name+"="+quote(f.Value.String()))
		}
	})
	return strings.Join(words, " ")
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// packageDir returns the path from the root of the repository to the working directory, which go test sets to the package.
func packageDir() string {
	dir, _ := os.Getwd() // without it, the loop ends at once
	for root := dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			return "." + strings.TrimPrefix(dir, root)
		}
	}
	return "./..."
}
