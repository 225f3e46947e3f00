package console

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
)

const (
	day         = 24 * time.Hour
	sampleEvery = 15 * time.Minute
	// maxSeries bounds the history to some 30 MB. Collections and servers come before volumes.
	maxSeries = 8000
)

// A subject is what has a history: the page that shows it, and its name there.
type subject struct{ page, name string }

type sample struct {
	at                         int64 // unix seconds
	bytes, garbageBytes, blobs uint64
}

func sampleOf(u wire.Usage, now time.Time) sample {
	return sample{now.Unix(), u.Bytes, u.GarbageBytes, u.Blobs}
}

type history struct {
	mu     sync.Mutex
	series map[subject][]sample
}

func (h *history) add(of subject, s sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.series == nil {
		h.series = map[subject][]sample{}
	}
	if old, known := h.series[of]; known || len(h.series) < maxSeries || of.page != "volume" && h.dropVolume() {
		h.series[of] = append(slices.DeleteFunc(old, func(o sample) bool { return s.at-o.at > int64(day.Seconds()) }), s)
	}
}

func (h *history) dropVolume() bool {
	for of := range h.series {
		if of.page == "volume" {
			delete(h.series, of)
			return true
		}
	}
	return false
}

// forget drops what was not seen for a day.
func (h *history) forget(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.series, func(_ subject, all []sample) bool { return all[len(all)-1].at < now.Add(-day).Unix() })
}

// until returns the samples of a subject, and one of now at their end.
func (h *history) until(of subject, now sample) []sample {
	h.mu.Lock()
	defer h.mu.Unlock()
	return append(slices.Clone(h.series[of]), now)
}

// record takes samples until the Console ends. The first waits for the volume servers to report.
func (c *Console) record() {
	for wait := time.Minute; ; wait = sampleEvery {
		select {
		case <-c.ctx.Done():
			return
		case now := <-time.After(wait):
			c.takeSamples(now)
		}
	}
}

// takeSamples leaves a gap if the masters do not answer.
func (c *Console) takeSamples(now time.Time) {
	ctx, cancel := context.WithTimeout(c.ctx, time.Minute)
	defer cancel()
	o, err := c.overview.get(ctx)
	if err != nil {
		return
	}
	c.history.forget(now)
	for name, u := range o.Collections {
		c.history.add(subject{"collection", name}, sampleOf(u, now))
	}
	for _, s := range o.Servers {
		if s.Role == wire.RoleVolume && s.DownSince == 0 {
			c.history.add(subject{"server", s.Address}, sampleOf(s.Usage, now))
		}
	}
	volumes, _ := c.volumes.get(ctx)
	for i := range volumes {
		c.history.add(subject{"volume", fmt.Sprint(volumes[i].ID)}, sampleOf(usageOf(&volumes[i]), now))
	}
}

func (v *clusterVisit) drawHistory(of subject, u wire.Usage) {
	all := v.history.until(of, sampleOf(u, time.Now()))
	copies := "one copy"
	if of.page == "server" {
		copies = "its volumes"
	}
	v.Charts = []chart{
		draw("Size of "+copies, inBytes, all, func(s sample) cell { return size(s.bytes) }),
		draw("Blobs", inNumbers, all, func(s sample) cell { return number(s.blobs) }),
		draw("Garbage in "+copies, inBytes, all, func(s sample) cell { return size(s.garbageBytes) }),
	}
}

// draw leaves a gap where a sample is missing.
func draw(name string, u unit, all []sample, value func(sample) cell) chart {
	line := make([]point, len(all))
	for i, s := range all {
		at := time.Unix(s.at, 0)
		line[i] = point{at, value(s).order, i > 0 && at.Sub(line[i-1].at) < 2*sampleEvery}
	}
	c := chart{Name: name, Now: value(all[len(all)-1]).Text}
	c.plot(u, line[0].at, line[len(line)-1].at, line, nil)
	return c
}
