package main

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"
)

// contestant is a store that takes its turns in a comparison of two binaries.
type contestant struct {
	name   string
	stores *replicated
	copies []copies
	costs  []float64 // of the load that is measured, one a round
}

// compare measures the CPU of all volume servers per PUT and per GET, with the binary of -against and that of -weed in turns. The
// former runs twice, to show by how much two medians differ for no reason.
func (b *bench) compare() error {
	contestants := []*contestant{{name: b.against}, {name: b.weed}, {name: b.against}}
	for _, c := range contestants {
		if err := b.enter(c); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	printComparisonHeader()
	for n := 1; n <= 3; n++ {
		for _, connections := range []int{1, 16, 64} {
			for _, method := range []string{"PUT", "GET"} {
				if err := b.turns(contestants, method, n, connections); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// comparedBlobs is how many blobs each volume has that are overwritten and read. It is odd, so that one thread of wrk meets all.
const comparedBlobs = 4001

// comparedTries is how often a load is tried. On a busy machine a server may be late for the others that have copies; then requests
// are refused until they agree, which comparedPause leaves time for.
const (
	comparedTries = 5
	comparedPause = 5 * time.Second
)

// enter starts a contestant's servers and fills its volumes.
func (b *bench) enter(c *contestant) (err error) {
	if c.stores, err = b.startReplicated(c.name, 3, b.fsync); err != nil {
		return err
	}
	for n := 1; n <= 3; n++ {
		volume, err := c.stores.assign(b, n, comparedBlobs)
		if err != nil {
			return err
		}
		for written := 0.0; written < 4*comparedBlobs; {
			l, err := b.wrk(volume.primary, putScript(volume.fids), 1)
			if err != nil {
				return err
			}
			written += l.requests - l.failed
		}
		c.copies = append(c.copies, volume)
	}
	return nil
}

// turns measures one load, round after round, and prints a line.
func (b *bench) turns(contestants []*contestant, method string, n, connections int) error {
	for _, c := range contestants {
		c.costs = nil
	}
	for round := range b.rounds {
		for i := range contestants { // each is the first as often as the others
			c := contestants[(round+i)%len(contestants)]
			volume := c.copies[n-1]
			script := getScript(volume.fids)
			if method == "PUT" {
				script = putScript(volume.fids)
			}
			cost, err := b.cost(volume.primary, script, connections, c.stores.volumes...)
			for try := 1; try < comparedTries && errors.As(err, new(requestsFailed)); try++ {
				select {
				case <-b.ctx.Done():
					return b.ctx.Err()
				case <-time.After(comparedPause):
				}
				cost, err = b.cost(volume.primary, script, connections, c.stores.volumes...)
			}
			if err != nil {
				return fmt.Errorf("%s, %s, %d copies, %d connections: %w", c.name, method, n, connections, err)
			}
			c.costs = append(c.costs, sum(cost))
		}
	}
	b.printComparison(fmt.Sprintf("%s, copies: %d, connections: %d", method, n, connections), slices.Concat(contestants[0].costs, contestants[2].costs), contestants[1].costs)
	return nil
}

// compareS3 is compare for `weed server -s3`.
func (b *bench) compareS3() error {
	newer := b.weed
	defer func() { b.weed = newer }()
	var gateways []*gateway
	for i, binary := range []string{b.against, newer, b.against} {
		b.weed = binary
		g, err := b.startS3(filepath.Join(b.dir, fmt.Sprint("compared-", i)))
		if err == nil {
			err = newS3Client(g, 64).fill("read/", s3Reads)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", binary, err)
		}
		gateways = append(gateways, g)
	}
	printComparisonHeader()
	for _, r := range []s3Requests{{"GET", "read/", 0}, {"PUT", "put/", 1024}} {
		var old, costs []float64
		for round := range b.rounds {
			prefix, count := r.prefix, s3Reads
			if r.size > 0 {
				prefix, count = fmt.Sprint(prefix, round, "/"), int(putsPerSecond*b.duration.Seconds())
			}
			var jobs []job
			for _, g := range gateways {
				script, err := b.linkScript(g, r.method, prefix, count, r.size)
				if err != nil {
					return err
				}
				jobs = append(jobs, job{g.addr, script, []*process{g.process}})
			}
			c, err := b.costsInTurns(jobs, 16)
			if err != nil {
				return err
			}
			old, costs = append(old, c[0], c[2]), append(costs, c[1])
		}
		b.printComparison("S3 "+r.method+", connections: 16", old, costs)
	}
	return nil
}

func printComparisonHeader() {
	fmt.Printf("  %-42s %9s %9s %8s %8s\n", "µs of CPU per request of 1 KiB", "old", "new", "change", "spread")
}

func (b *bench) printComparison(load string, old, costs []float64) {
	was, is := median(old), median(costs)
	change, usual := is/was-1, spread(old)
	verdict := "alike"
	switch {
	case change > usual:
		verdict = "MORE"
		b.failed++
	case change < -usual:
		verdict = "less"
	}
	fmt.Printf("  %-42s %9.2f %9.2f %+7.1f%% %7.1f%%  %s\n", load, was, is, 100*change, 100*usual, verdict)
}

// spread returns by which part of it the median of a binary differs from itself: of the ways to deal its costs out to two
// sides, 99 of 100 give medians that are closer.
func spread(costs []float64) float64 {
	rng := rand.New(rand.NewPCG(1, 1))
	dealt := slices.Clone(costs)
	var differences []float64
	for range 2000 {
		rng.Shuffle(len(dealt), func(i, j int) { dealt[i], dealt[j] = dealt[j], dealt[i] })
		half := len(dealt) / 2
		differences = append(differences, math.Abs(median(dealt[:half])/median(dealt[half:])-1))
	}
	slices.Sort(differences)
	return differences[len(differences)*99/100]
}
