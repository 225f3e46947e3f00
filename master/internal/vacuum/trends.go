package vacuum

import (
	"time"

	"weed/internal/blob"
)

const (
	// quietPulses is for how many heartbeat intervals writes or deletes count after they were seen.
	quietPulses = 3
	// busyRate is the rate, in bytes per second, from which writes make vacuums wait. A disk with less has the time for both.
	busyRate = 1 << 20
	// dyingShare is the inverse of what a dying volume loses in quietPulses. At the default interval, it is empty in an hour.
	dyingShare = 256
)

// An inflow follows the writes to one server.
type inflow struct {
	appended  uint64
	at, until time.Time
}

// next takes in the server's count of appended bytes. Writers that are paced count at any rate.
func (in inflow) next(appended uint64, now time.Time, pulse time.Duration, paced bool) inflow {
	if in.at.IsZero() || appended < in.appended {
		return inflow{appended, now, in.until}
	}
	grown, passed := float64(appended-in.appended), now.Sub(in.at)
	if grown >= busyRate*max(passed, pulse).Seconds() || paced && grown > 0 {
		return inflow{appended, now, now.Add(quietPulses * pulse)}
	}
	if passed >= pulse {
		in.appended, in.at = appended, now
	}
	return in
}

// A decline is the live bytes of a volume when they have last fallen.
type decline struct {
	liveBytes uint64
	at        time.Time
}

// markDying sets candidate.dying, and returns the declines for the next call. A new candidate has just lost blobs.
func markDying(all []candidate, before map[blob.VolumeID]decline, now time.Time, pulse time.Duration) map[blob.VolumeID]decline {
	next := make(map[blob.VolumeID]decline, len(all))
	for i := range all {
		c := &all[i]
		d, known := before[c.ID]
		if live := c.SizeBytes - c.DeletedBytes; !known || live < d.liveBytes-d.liveBytes/dyingShare {
			d = decline{live, now}
		}
		next[c.ID], c.dying = d, now.Sub(d.at) < quietPulses*pulse
	}
	return next
}
