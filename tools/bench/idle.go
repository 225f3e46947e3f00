package main

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"weed/internal/task/pause"
)

const (
	idleSettleTime = 15 * time.Second // for the work that follows a start and the first writes
	idleWindow     = 6 * time.Second
)

// idleCPU measures what stores with several disks cost while no client sends a request.
func idleCPU(b *bench) error {
	for _, layout := range []struct {
		disks, survive int
		goal           float64
	}{{4, 1, 2}, {8, 2, 3}} {
		err := b.inScratch(func() error {
			g, err := startDisks(b, layout.disks, fmt.Sprint("-survive=", layout.survive))
			if err != nil {
				return err
			}
			percent, err := idlePercent(b, g)
			if err != nil {
				return err
			}
			b.rows.add("CPU of all processes, in % of one core", percent)
			b.atMost(fmt.Sprintf("idle CPU of %d disks with -survive=%d", layout.disks, layout.survive), percent, layout.goal, "%")
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// idlePercent writes some objects first, because only volume servers that share volumes exchange leases.
func idlePercent(b *bench, g *gateway) (float64, error) {
	if _, _, err := objectRates(g, "/idle/", randomBodies(32, 64<<10)); err != nil {
		return 0, err
	}
	pause.For(b.ctx, idleSettleTime)
	var percents []float64
	for range b.rounds {
		began := time.Now()
		before, err1 := g.familyCPU()
		pause.For(b.ctx, idleWindow)
		after, err2 := g.familyCPU()
		if err := errors.Join(err1, err2, b.ctx.Err()); err != nil {
			return 0, err
		}
		percents = append(percents, 100*float64(after-before)/float64(time.Since(began)))
	}
	return median(percents), nil
}

// familyCPU returns the CPU time of a process and its children.
func (p *process) familyCPU() (sum time.Duration, err error) {
	for _, text := range p.family() {
		pid, err1 := strconv.Atoi(text)
		used, err2 := cpuOf(pid)
		if err := errors.Join(err1, err2); err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}
