package httpapi

import (
	"cmp"

	"weed/internal/wire"
	"weed/master/internal/term"
)

// briefScrub is the length in seconds below which a scrub is not worth a line.
const briefScrub = 60

// work returns the kinds of background work that have something left to do. vacuumBytes is the size of the volumes that are due for a vacuum.
func (h statusRoutes) work(servers []wire.ServerOverview, vacuumBytes uint64) (all []wire.Work) {
	add := func(kind wire.WorkKind, left uint64, meter *term.Meter, stuck string) {
		w := wire.Work{Kind: kind, LeftBytes: left, Stuck: cmp.Or(stuck, h.Erasure.WhyStuck(kind))}
		if rate := meter.Rate(h.Term.Now()); rate > 0 && w.Stuck == "" { // work with a part that is stuck has no end, however fast the rest is
			w.BytesPerSecond, w.LeftSeconds = rate, int64(left/rate)+1
		}
		if left > 0 || w.Stuck != "" {
			all = append(all, w)
		}
	}
	var drainBytes uint64
	for i := range servers {
		if servers[i].Draining {
			drainBytes += servers[i].Bytes
		}
	}
	shardBytes, encodeBytes := h.Erasure.Backlog()
	add(wire.WorkRepair, h.Repair.MissingBytes()+shardBytes, &h.Term.Meters.Repair, h.Repair.WhyRepairIsStuck())
	add(wire.WorkDrain, drainBytes, &h.Term.Meters.Drain, h.Repair.WhyDrainIsStuck())
	add(wire.WorkEncoding, encodeBytes, &h.Term.Meters.Encoding, "")
	add(wire.WorkVacuum, vacuumBytes, &h.Term.Meters.Vacuum, "")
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
