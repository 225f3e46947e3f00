package httpapi

import (
	"time"

	"weed/internal/wire"
	"weed/master/internal/redundancy"
)

// briefScrub is the length in seconds below which a scrub is not worth a line.
const briefScrub = 60

// work returns the kinds of background work that have something left to do. vacuumBytes is the size of the volumes that are due for a vacuum.
func (h statusRoutes) work(outlooks *redundancy.Summary, servers []wire.ServerOverview, vacuumBytes uint64) (all []wire.Work) {
	left, more := outlooks.Work, map[wire.WorkKind]uint64{wire.WorkVacuum: vacuumBytes}
	for i := range servers {
		if servers[i].Draining {
			more[wire.WorkDrain] += servers[i].Bytes
		}
	}
	for _, kind := range []wire.WorkKind{wire.WorkRepair, wire.WorkDrain, wire.WorkEncoding, wire.WorkVacuum, wire.WorkBalance} {
		w := wire.Work{Kind: kind, LeftBytes: left[kind].LeftBytes + more[kind], Stuck: left[kind].Stuck, StuckVolume: left[kind].StuckVolume,
			Running: h.Term.Meters[kind].IsRunning(h.Term.Now())}
		var delay time.Duration // until the last copy begins
		if kind == wire.WorkRepair && !outlooks.DelayedSince.IsZero() {
			// The meter bridges the gaps between steps. But the next step may be minutes away now.
			w.Running = w.Running && left[kind].Filling != ""
			delay = outlooks.DelayedSince.Add(h.Term.Cfg.RepairDelay).Sub(h.Term.Now())
		}
		if kind == wire.WorkRepair && w.Running {
			w.DoneBytes, w.Filling = h.Term.Meters[kind].Done(), left[kind].Filling
		}
		// Work with a part that is stuck has no end, however fast the rest is. Neither has a repair that waits for its delay.
		hasEnd := w.Stuck == "" && (kind != wire.WorkRepair || w.Running)
		if rate := h.Term.Meters[kind].Rate(h.Term.Now(), w.LeftBytes); rate > 0 && hasEnd {
			w.BytesPerSecond, w.LeftSeconds = rate, max(int64(w.LeftBytes/rate), int64(delay.Seconds()))+1
		}
		if w.LeftBytes > 0 || w.Stuck != "" {
			all = append(all, w)
		}
	}
	if scrub := scrubOf(servers); scrub.LeftSeconds >= briefScrub {
		all = append(all, scrub)
	}
	return all
}

// scrubOf sums up the scrubs of all servers. Each server reads its own volumes, so the slowest server decides the end.
func scrubOf(servers []wire.ServerOverview) wire.Work {
	w := wire.Work{Kind: wire.WorkScrub}
	for i := range servers {
		var due, rate int64
		for _, d := range servers[i].Disks {
			due, rate = due+d.Scrub.DueBytes, max(rate, d.Scrub.BytesPerSecond)
		}
		if due > 0 && rate > 0 {
			w.LeftBytes, w.BytesPerSecond, w.LeftSeconds = w.LeftBytes+uint64(due), w.BytesPerSecond+uint64(rate), max(w.LeftSeconds, due/rate)
		}
	}
	return w
}
