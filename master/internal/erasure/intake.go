package erasure

import (
	"sync/atomic"
	"time"

	"weed/internal/cluster/space"
)

// measureIntake sets intake, tight and refusing, for new blobs with so many copies. They describe the whole store, so one small disk
// does not make it tight.
func (c *cluster) measureIntake(copies int) {
	spare, servers, machines := c.pool(func(s *server) int64 { return s.free.Spare })
	c.intake = spare.Fits(space.Copies(copies, machines))
	var mean space.Free
	for _, s := range servers {
		mean.Volume += s.free.Volume / int64(len(servers))
	}
	mean.Spare = c.intake / int64(max(len(servers), 1)) * int64(copies)
	c.tight, c.refusing, c.volumeBytes = mean.Tight(), c.intake == 0, mean.Volume
}

// isDueEarly reports whether an open volume is closed and encoded to gain space.
func (f *facts) isDueEarly() bool {
	fullBytes, onFull, onTight := int64(f.sizeLimitBytes), false, false
	for i := range f.members {
		if s := f.server(f.members[i].name); s.presence >= unknown {
			fullBytes, onFull, onTight = min(fullBytes, s.free.Volume), onFull || s.free.Full(), onTight || s.free.Tight()
		}
	}
	if int64(f.liveBytes()) > fullBytes/shareOfFullSize {
		return onFull || onTight && f.promises
	}
	// A smaller volume gains little, and stays a volume with all its files and records. In a full store that would never end. But while
	// other disks have space, no more volumes come to the full disk.
	return onFull && f.promises && !f.tight && !f.nearlyEmpty()
}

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
func (fr *Freeing) note(servers *cluster, pulse time.Duration) {
	horizon := max(float64(servers.volumeBytes)/slowestEncoding, shortestHorizon.Seconds())
	fr.pace.Store(max(int64(float64(servers.intake)/horizon), slowestPace))
	fr.until.Store(servers.now.Add(freeingPulses * pulse).UnixNano())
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
func (c *Controller) noteSpace(servers *cluster) {
	frees, cramped := false, false
	for id, w := range c.volumes {
		cramped = cramped || w.outlook.cramped
		if v, ok := c.term.Machine.Volume(id); ok && !w.outlook.unfit && w.failure == "" {
			record := v.Coding()
			encodes := w.doing != "" || w.outlook.queued || record.Sealed && record.Code.ID == 0 && w.outlook.waits != waitsForGroup
			_, hasTurn := c.turns[id]
			frees = frees || hasTurn || encodes && w.outlook.trouble == ""
		}
	}
	switch {
	case !cramped || len(c.turns) > 0:
		c.crampedSince = time.Time{}
	case c.crampedSince.IsZero():
		c.crampedSince = servers.now
	}
	if !servers.tight {
		c.Freeing.until.Store(0)
	} else if frees {
		c.Freeing.note(servers, c.term.Cfg.Pulse)
	}
}
