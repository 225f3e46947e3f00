package health

import (
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/term"
	"weed/topology"
)

const (
	sampleEvery = 15 * time.Minute
	// A forecast follows the growth of the last day. Less than an hour says too little.
	longestSpan, shortestSpan = 24 * time.Hour, time.Hour
	horizon                   = 10 * 365 * 24 * time.Hour
)

// Growth follows the free space of all disks. Garbage counts as free, because a busy disk is vacuumed only when it needs the space.
// It keeps about a hundred samples for each. The zero value is ready.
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
func (g *Growth) sample(now time.Time, walk func(func(topology.ServerStatus)), measure func() map[string]uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now.Sub(g.last) < sampleEvery {
		return
	}
	disks, garbage := map[diskKey][]spaceSample{}, measure()
	walk(func(s topology.ServerStatus) {
		for i := range s.Disks {
			if d := &s.Disks[i]; !d.IsBroken() && d.Use == "" {
				key := diskKey{s.Name, d.Dir}
				recent := slices.DeleteFunc(g.disks[key], func(old spaceSample) bool { return now.Sub(old.at) > longestSpan })
				disks[key] = append(recent, spaceSample{now, d.SpareBytes + garbage[s.Name]/uint64(len(s.Disks))})
			}
		}
	})
	g.last, g.disks = now, disks
}

// Forecast returns the disks of a server with their FullAtSecond.
func (g *Growth) Forecast(server string, disks []wire.Disk, garbageBytes uint64, now time.Time) []wire.Disk {
	g.mu.Lock()
	defer g.mu.Unlock()
	disks = slices.Clone(disks)
	for i := range disks {
		d := &disks[i]
		samples, spare := g.disks[diskKey{server, d.Dir}], d.SpareBytes+garbageBytes/uint64(len(disks))
		if len(samples) == 0 || now.Sub(samples[0].at) < shortestSpan || samples[0].spareBytes <= spare {
			continue
		}
		left := now.Sub(samples[0].at).Seconds() * float64(spare) / float64(samples[0].spareBytes-spare)
		if left < horizon.Seconds() {
			d.FullAtSecond = now.Unix() + int64(left)
		}
	}
	return disks
}

// garbageOf returns the garbage in the copies, columns and shards of each server.
func garbageOf(t *term.Term) map[string]uint64 {
	garbage := map[string]uint64{}
	t.Tree.Walk(func(s topology.ServerStatus) {
		for i := range s.Volumes {
			info := &s.Volumes[i]
			if v, known := t.Machine.Volume(blob.VolumeID(info.ID)); info.Code == 0 {
				garbage[s.Name] += info.DeletedByteCount
			} else if code := v.Coding().Code; known && string(v.Primary) == s.Name {
				for _, holder := range code.Holders {
					garbage[string(holder)] += info.DeletedByteCount / uint64(code.Scheme.Data)
				}
			}
		}
	})
	return garbage
}
