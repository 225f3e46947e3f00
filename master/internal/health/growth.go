package health

import (
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
	"weed/topology"
)

const (
	sampleEvery = 15 * time.Minute
	// A forecast follows the growth of the last day. Less than an hour says too little.
	longestSpan, shortestSpan = 24 * time.Hour, time.Hour
	horizon                   = 10 * 365 * 24 * time.Hour
)

// Growth follows the free space of all disks. It keeps about a hundred samples for each. The zero value is ready.
type Growth struct {
	mu    sync.Mutex
	last  time.Time
	disks map[diskKey][]spaceSample
}

type diskKey struct{ server, dir string }

type spaceSample struct {
	at         time.Time
	spareBytes uint64
}

// sample notes the free space if a sample is due. It forgets the disks that are gone or broken, because their successors start from scratch.
func (g *Growth) sample(now time.Time, walk func(func(topology.ServerStatus))) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now.Sub(g.last) < sampleEvery {
		return
	}
	disks := map[diskKey][]spaceSample{}
	walk(func(s topology.ServerStatus) {
		for i := range s.Disks {
			if d := &s.Disks[i]; !d.IsBroken() && d.Use == "" {
				key := diskKey{s.Name, d.Dir}
				recent := slices.DeleteFunc(g.disks[key], func(old spaceSample) bool { return now.Sub(old.at) > longestSpan })
				disks[key] = append(recent, spaceSample{now, d.SpareBytes})
			}
		}
	})
	g.last, g.disks = now, disks
}

// Forecast returns the disks of a server with their FullAtSecond.
func (g *Growth) Forecast(server string, disks []wire.Disk, now time.Time) []wire.Disk {
	g.mu.Lock()
	defer g.mu.Unlock()
	disks = slices.Clone(disks)
	for i := range disks {
		d := &disks[i]
		samples := g.disks[diskKey{server, d.Dir}]
		if len(samples) == 0 || now.Sub(samples[0].at) < shortestSpan || samples[0].spareBytes <= d.SpareBytes {
			continue
		}
		left := now.Sub(samples[0].at).Seconds() * float64(d.SpareBytes) / float64(samples[0].spareBytes-d.SpareBytes)
		if left < horizon.Seconds() {
			d.FullAtSecond = now.Unix() + int64(left)
		}
	}
	return disks
}
