package scrub

import (
	"math/rand/v2"
	"time"

	"weed/internal/wire"
	"weed/storage"
)

// A measured rate counts after trustedAfter of reading. Its older half is forgotten after forgottenAfter.
const trustedAfter, forgottenAfter = time.Hour, 24 * time.Hour

// throughput is what the recent passes have achieved. Busy disks keep it below the rate that is asked for.
type throughput struct {
	bytes int64
	took  time.Duration
}

func (t *throughput) add(bytes int64, took time.Duration) {
	if t.took > forgottenAfter {
		t.bytes, t.took = t.bytes/2, t.took/2
	}
	t.bytes, t.took = t.bytes+bytes, t.took+took
}

// expectedRate returns the bytes per second at which the scrub gets through its volumes. s.mu is held.
func (s *Scrubber) expectedRate() int64 {
	if s.rate == 0 || s.recent.took < trustedAfter {
		return s.rate
	}
	return max(int64(float64(s.recent.bytes)/s.recent.took.Seconds()), 1)
}

// Describe fills in what the scrub knows about the disks of some volumes.
func (s *Scrubber) Describe(disks []wire.Disk, volumes []storage.PlacedStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, rate, total := time.Now(), s.expectedRate(), int64(0)
	for i := range volumes {
		v := &volumes[i]
		state := s.volumes[v.ID]
		if total += v.SizeBytes; state == nil || v.Directory >= len(disks) {
			continue
		}
		d := &disks[v.Directory]
		if state.hasDamage() {
			d.Damaged++
		}
		if state.needsVacuum() && (d.NeedsVacuum == 0 || rand.N(2) == 0) { // a volume that can't be vacuumed must not hide the others
			d.NeedsVacuum = uint32(v.ID)
		}
		d.Scrub.OldestSeconds = max(d.Scrub.OldestSeconds, int64(now.Sub(state.since).Seconds()), 1)
		if state.ordered || state.underWay || rate > 0 && !state.due.After(now) {
			d.Scrub.DueBytes += v.SizeBytes
		}
	}
	deadline := int64(s.cfg.Deadline.Seconds())
	for i := range disks {
		if d := &disks[i].Scrub; d.OldestSeconds > 0 && rate > 0 {
			d.BytesPerSecond, d.DeadlineSeconds = rate, deadline
			d.Late = deadline > 0 && max(d.OldestSeconds, total/rate) > deadline
		}
	}
}

// overall describes all volumes as if they were on one disk.
func (s *Scrubber) overall() wire.DiskScrub {
	s.mu.Lock()
	none := len(s.volumes) == 0
	s.mu.Unlock()
	if none { // the store may not be open yet
		return wire.DiskScrub{}
	}
	volumes, one := s.target.Volumes(), make([]wire.Disk, 1)
	for i := range volumes {
		volumes[i].Directory = 0
	}
	s.Describe(one, volumes)
	return one[0].Scrub
}
