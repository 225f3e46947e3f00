package redundancy

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/master/internal/plan"
	"weed/master/state"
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

// Freeing says whether encodings or vacuums are making space in a store that is nearly full, and how fast clients should write meanwhile.
// Its methods may be called concurrently.
type Freeing struct {
	now      func() time.Time
	touch    func(...blob.VolumeID)
	vacuums  atomic.Pointer[space.Vacuums]
	until    atomic.Int64 // in Unix nanoseconds
	pace     atomic.Int64
	unjudged atomic.Bool // a copy has stopped taking blobs, and no round has seen that yet
}

// Vacuums returns the latest choice of vacuums.
func (fr *Freeing) Vacuums() space.Vacuums { return *cmp.Or(fr.vacuums.Load(), &space.Vacuums{}) }

// NoteVacuums replaces that choice, and has the planner look at the volumes that are new in it.
func (fr *Freeing) NoteVacuums(next space.Vacuums) {
	before := fr.Vacuums()
	fr.vacuums.Store(&next)
	fresh := slices.DeleteFunc(slices.Collect(maps.Keys(next.Chosen)), func(id blob.VolumeID) bool { return before.Chosen[id] })
	if len(fresh) > 0 || len(next.Freeing) != len(before.Freeing) {
		fr.touch(fresh...)
	}
}

// paceFor returns the rate at which the space for so many bytes would last until the next encoding or vacuum has ended, and at least
// for some time. That rate falls as the space does, so it settles at the rate of those steps, whatever that is.
func paceFor(intake int64, servers *plan.Cluster, least time.Duration) int64 {
	horizon := max(float64(servers.VolumeBytes)/slowestEncoding, least.Seconds())
	return max(int64(float64(intake)/horizon), slowestPace)
}

// note follows a round in which space was being freed in a tight store.
func (fr *Freeing) note(servers *plan.Cluster, pulse time.Duration) {
	fr.pace.Store(paceFor(servers.Intake, servers, shortestHorizon))
	fr.until.Store(servers.Now.Add(freeingPulses * pulse).UnixNano())
}

// Pace is Freeing.Pace for the stripes of a set. A set may need all disks, so one disk that is short of space counts.
func (o *Openings) Pace(set *state.Set) int64 {
	c := o.sets.c
	if !c.Freeing.lasts() && len(c.Freeing.Vacuums().Freeing) == 0 {
		return 0
	}
	servers := c.look()
	return paceFor(servers.IntakeOf(set), servers, max(shortestHorizon, servers.Pulse))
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
	} else if len(c.agenda.encoding)+len(servers.Vacuums.Freeing) > 0 {
		c.Freeing.note(servers, c.term.Cfg.Pulse)
	}
}
