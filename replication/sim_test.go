package replication

import (
	"flag"
	"io"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weed/internal/test/seeded"
	"weed/internal/test/thin"
)

var simVerbose = flag.Bool("sim.v", false, "print the trace of each history of TestSim")

// simAll runs seeds from first on, on all processors, until one fails; it returns the lowest of those that failed.
func simAll(first uint64, n int, planted bugs) (seed uint64, failure string, ran int) {
	var next, failed atomic.Uint64
	next.Store(first)
	failed.Store(first + uint64(n))
	var mu sync.Mutex
	var wait sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wait.Go(func() {
			for {
				k := next.Add(1) - 1
				if k >= failed.Load() {
					return
				}
				text, _ := simRun(k, planted, nil)
				mu.Lock()
				ran++
				if text != "" && k < failed.Load() {
					seed, failure = k, text
					failed.Store(k)
				}
				mu.Unlock()
			}
		})
	}
	wait.Wait()
	return seed, failure, ran
}

func (t *simStats) add(o *simStats) {
	t.events += o.events
	t.commits += o.commits
	t.acked += o.acked
	t.refused += o.refused
	t.unknown += o.unknown
	t.reads += o.reads
	t.timeouts += o.timeouts
	t.epochs += o.epochs
	t.crashes += o.crashes
	t.recoveries += o.recoveries
	t.excused += o.excused
	t.vacuumed += o.vacuumed
	t.resets += o.resets
	t.forgot += o.forgot
}

// rareHistory shows the mistake coverLeftOut. Only about one history in 800 does, so a search of 1,000 others may miss that mistake.
const rareHistory = 2261

func TestSim(t *testing.T) {
	var mu sync.Mutex
	var stats simStats
	// In history 488, a primary that had missed an epoch refused a put that was committed.
	seeded.Histories{Count: thin.Of(400), Kept: []uint64{488, rareHistory, 1054852, 710001059}, Workers: runtime.GOMAXPROCS(0)}.Run(t, func(t *testing.T, seed uint64) {
		var trace io.Writer
		if *simVerbose {
			trace = t.Output()
		}
		failure, one := simRun(seed, bugs{}, trace)
		if failure != "" {
			t.Errorf("%s\nthe flag -sim.v prints the trace", failure)
		}
		mu.Lock()
		defer mu.Unlock()
		stats.add(&one)
	})
	t.Logf("%+v", stats)
}

// TestSimFindsPlantedBugs makes mistakes on purpose, each of which the simulator has to find. That it finds one of
// them by a check that another would trip as well does not matter: without the mistake none of these seeds fails.
func TestSimFindsPlantedBugs(t *testing.T) {
	thin.Omit(t)
	for name, planted := range map[string]bugs{
		"commit before all have acknowledged": {commitEarly: true},
		"lease counted from its answer":       {leaseFromAnswer: true},
		"no truncation of who comes back":     {keepTail: true},
		"puts with fewer members than copies": {putBelowCopies: true},
		"no new log where one was compacted":  {keepOld: true},
		"acks of what the disk did not take":  {ackUnwritten: true},
		"received bytes count as durable":     {ackReceived: true},
		"the first copy becomes the volume":   {takeFirst: true},
		"epochs that restart":                 {epochsRestart: true},
		"nobody is waited for":                {awaitNobody: true},
		"a refused connection ends a promise": {refusedIsDead: true},
		"members left out under a promise":    {leaveOutAtOnce: true},
		"grants of who is being left out":     {coverLeftOut: true},
		"masters that are asked without end":  {noPause: true},
	} {
		t.Run(name, func(t *testing.T) {
			first := uint64(1)
			if planted.coverLeftOut {
				first = rareHistory
			}
			seed, failure, ran := simAll(first, 1000, planted)
			if failure == "" {
				t.Fatalf("not found in %d seeds", ran)
			}
			t.Logf("seed %d: %s", seed, failure)
		})
	}
}

// TestSimIsDeterministic runs seeds twice: what a seed found once it finds again.
func TestSimIsDeterministic(t *testing.T) {
	thin.Omit(t)
	for seed := range uint64(10) {
		var first, second strings.Builder
		simRun(seed, bugs{}, &first)
		simRun(seed, bugs{}, &second)
		if first.String() != second.String() {
			t.Fatalf("seed %d: two runs differ", seed)
		}
	}
}
