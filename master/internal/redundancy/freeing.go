package redundancy

import (
	"sync/atomic"
	"time"

	"weed/master/internal/plan"
)

const (
	// freeingPulses is for how long a step of an encoding explains a lack of space. The space that it has freed shows only with a later
	// heartbeat, and so do the volumes that are due next.
	freeingPulses = 5
	// slowestEncoding is the rate, in bytes per second, that even a busy disk gives an urgent encoding.
	slowestEncoding = 20 << 20
	// shortestHorizon covers the heartbeats and the steps of an encoding, however small the volume is.
	shortestHorizon = 2 * time.Second
	// slowestPace keeps writers going while the last space is used up.
	slowestPace = 256 << 10
)

// Freeing says whether erasure coding is making space in a store that is nearly full, and how fast clients should write meanwhile.
// Its methods may be called concurrently.
type Freeing struct {
	now      func() time.Time
	until    atomic.Int64 // in Unix nanoseconds
	pace     atomic.Int64
	unjudged atomic.Bool // a copy has stopped taking blobs, and no round has seen that yet
}

// note follows a round in which volumes of a tight store were being encoded.
//
// Writers get the rate at which the free space would last until the next encoding has ended. That rate falls as the space does, so
// it settles at the rate of the encodings, whatever that is.
func (fr *Freeing) note(servers *plan.Cluster, pulse time.Duration) {
	horizon := max(float64(servers.VolumeBytes)/slowestEncoding, shortestHorizon.Seconds())
	fr.pace.Store(max(int64(float64(servers.Intake)/horizon), slowestPace))
	fr.until.Store(servers.Now.Add(freeingPulses * pulse).UnixNano())
}

func (fr *Freeing) lasts() bool { return fr.now().UnixNano() < fr.until.Load() }

// Expected reports whether a writer that finds no space should try again.
func (fr *Freeing) Expected() bool { return fr.lasts() || fr.unjudged.Load() }

// Pace returns the bytes per second that a writer should not exceed, or 0 for no limit.
func (fr *Freeing) Pace() int64 {
	if !fr.lasts() {
		return 0
	}
	return fr.pace.Load()
}

// patiencePulses is for how many heartbeat intervals a volume waits for space that no running encoding frees. It then takes a narrower scheme.
const patiencePulses = 2

// noteSpace follows a round. It needs c.mu.
func (c *Controller) noteSpace(servers *plan.Cluster) {
	switch {
	case len(c.agenda.cramped) == 0 || len(c.turns) > 0:
		c.crampedSince = time.Time{}
	case c.crampedSince.IsZero():
		c.crampedSince = servers.Now
	}
	if !servers.Tight {
		c.Freeing.until.Store(0)
	} else if len(c.agenda.encoding) > 0 {
		c.Freeing.note(servers, c.term.Cfg.Pulse)
	}
}
